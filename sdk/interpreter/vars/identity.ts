/**
 * Keeps the identity of the lists and objects in `p.vars`, because the code may refer to them elsewhere.
 *
 * A replay must change such an object if the loop has changed it, as in `progress.count++`. It must leave the object alone
 * if the loop has put another one in its place, because it may be a constant or a part of the input.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import type { ReplacedVars, VarPath } from "../../../runs/format/run.ts";
import { hasMembers, isCollection, memberOf, namesIn, setMember, textOf, valueAt, type Members } from "./changes.ts";

/** The lists and objects among the members of a value, by their names. */
export type ObjectTree = ReadonlyMap<string, { readonly object: Members; readonly inner: ObjectTree }>;

const noObjects: ObjectTree = new Map();

/** @param around the objects above this one. A cycle is no JSON, but the runner reports it only after the turn */
export function objectsIn(holder: Members, around: readonly Members[] = []): ObjectTree {
  let tree: Map<string, { object: Members; inner: ObjectTree }> | undefined;
  for (const [name, object] of Object.entries(holder))
    if (isCollection(object)) (tree ??= new Map()).set(name, { object, inner: noObjects });
    else if (hasMembers(object) && !around.includes(object))
      (tree ??= new Map()).set(name, { object, inner: objectsIn(object, [...around, holder]) });
  return tree ?? noObjects;
}

/** The tree with the objects that these variables have now. */
export function withObjectsOf(tree: ObjectTree, vars: Members, names: ReadonlySet<string>): ObjectTree {
  const changed = Object.fromEntries(Object.entries(vars).filter(([name]) => names.has(name)));
  return new Map([...[...tree].filter(([name]) => !names.has(name)), ...objectsIn(changed)]);
}

/** The places in which the code has replaced or removed an object of the tree. */
export function replacedPaths(tree: ObjectTree, holder: Members, path: VarPath = []): VarPath[] {
  const paths: VarPath[] = [];
  for (const [name, { object, inner }] of tree) {
    if (memberOf(holder, name) !== object) paths.push([...path, name]);
    else if (inner.size > 0) for (const one of replacedPaths(inner, object, [...path, name])) paths.push(one);
  }
  return paths;
}

export function depthsOf(replaced: readonly VarPath[]): ReplacedVars {
  return joinReplaced(replaced.map(([name = "", ...rest]) => ({ [name]: rest.length })));
}

/** Puts a copy in the place of a list or an object. It copies so many levels, and keeps values such as a `Date`. */
export function replaceWithCopy(vars: Members, path: VarPath, levels: number): void {
  const holder = valueAt(vars, path.slice(0, -1));
  const name = path.at(-1) ?? "";
  const value = memberOf(holder, name);
  if (levels === 0 || !hasMembers(holder)) return;
  if (isCollection(value)) setMember(holder, name, (value instanceof Map ? new Map(value) : new Set(value)) as never);
  if (!isPlain(value)) return;
  const copy = (Array.isArray(value) ? [...(value as Json[])] : { ...value }) as Members;
  setMember(holder, name, copy);
  for (const inner of Object.keys(copy)) replaceWithCopy(copy, [inner], levels - 1);
}

/** Whether this is a list or an object of JSON. A cycle has no text. */
function isPlain(value: Json | undefined): value is Members {
  if (!hasMembers(value) || textOf(value) === undefined) return false;
  return Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
}

/** The smallest depth at which something was replaced in this variable. */
export function replacedDepthOf(replaced: ReplacedVars, name: string): number {
  return (memberOf(replaced, name) as number | undefined) ?? Infinity;
}

/** Says that each of these variables may have been replaced. */
export function allReplaced(names: readonly string[]): ReplacedVars {
  return Object.fromEntries(names.map((name) => [name, 0]));
}

export function joinReplaced(all: readonly ReplacedVars[]): ReplacedVars {
  const depths = new Map<string, number>();
  for (const [name, depth] of all.flatMap((one) => Object.entries(one)))
    depths.set(name, Math.min(depth, depths.get(name) ?? depth));
  return Object.fromEntries(depths);
}

interface Place {
  /** The objects at so many levels, from this one down, may be changed. */
  readonly depth: number;
  readonly place: string;
  /** An object that leaves a variable is kept here, because a later iteration of another loop may still have it. */
  readonly removed: Map<string, Json>;
}

/** Gives a value that equals `wanted`. That is `value` itself if it does already, or if it may be changed. */
export function turnedInto(value: Json | undefined, wanted: Json | undefined, at: Place): Json | undefined {
  if (value === wanted) return value;
  const { depth, place, removed } = at;
  const text = textOf(value);
  const wantedText = textOf(wanted);
  if (text === wantedText) return value;
  const areAlike = hasMembers(value) && hasMembers(wanted) && Array.isArray(value) === Array.isArray(wanted);
  if (areAlike && depth > 0 && Object.isExtensible(value)) return withMembersOf(value, wanted, at);
  if (isCollection(value) && isCollection(wanted) && depth > 0 && refilled(value, wanted)) return value;
  if (hasMembers(value) || isCollection(value)) removed.set(`${place} ${text}`, value);
  const earlier = removed.get(`${place} ${wantedText}`);
  return textOf(earlier) === wantedText ? earlier : wanted;
}

/** @returns false if the two are of different kinds */
function refilled(value: Map<unknown, unknown> | Set<unknown>, wanted: typeof value): boolean {
  if (value instanceof Map !== wanted instanceof Map) return false;
  value.clear();
  for (const [key, item] of wanted.entries())
    if (value instanceof Map) value.set(key, item);
    else value.add(item);
  return true;
}

function withMembersOf(value: Members, wanted: Members, { depth, place, removed }: Place): Members {
  const members = new Map<string, Json | undefined>();
  const moved = Array.isArray(value) && depth === 1 ? movedItems(value, wanted) : undefined;
  for (const name of namesIn(wanted, value)) {
    const at = { depth: depth - 1, place: `${place}.${name}`, removed };
    members.set(name, moved?.get(name) ?? turnedInto(memberOf(value, name), memberOf(wanted, name), at));
  }
  // The code can see the order of the members. So all of them are removed, and then added in the wanted order.
  if (Array.isArray(value)) value.length = 0;
  else for (const name of Object.keys(value)) delete value[name];
  for (const [name, member] of members) setMember(value, name, member);
  return value;
}

/** Finds the items that have only changed their positions in a list. @returns them by their new positions */
function movedItems(list: Members, wanted: Members): ReadonlyMap<string, Json> {
  const changed = namesIn(wanted, list).filter((at) => textOf(list[at]) !== textOf(wanted[at]));
  const left = new Map(changed.map((at) => [textOf(list[at]), list[at]]));
  const moved = new Map<string, Json>();
  for (const at of changed) {
    const text = textOf(wanted[at]);
    const item = left.get(text);
    if (item !== undefined && left.delete(text)) moved.set(at, item);
  }
  return moved;
}
