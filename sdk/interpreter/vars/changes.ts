/**
 * Compares and changes copies of `p.vars`. A stored change has only the parts that differ, because otherwise each loop of
 * a large map would store the progress of all items.
 *
 * Unlike a change of a spilled value, it must also fit a value that parallel code has changed meanwhile.
 */
import { isSpecial } from "../../../protocol/forms.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import type { VarChange, VarPath } from "../../../runs/format/run.ts";
import { kindOf, registry } from "../../values/stored/classes.ts";
import { inRun, toStored } from "../../values/stored/json.ts";
import { Kept, lostKey, walk } from "../../values/stored/walk.ts";

export type Members = Record<string, Json>;

/** A list with more changed items than this, and than half of its items, is stored whole. */
const itemChangesMax = 4;

/** The JSON with its forms. Undefined for a value that cannot be stored. The runner reports such a variable at the end of the turn. */
export function textOf(value: Json | undefined): string | undefined {
  try {
    return value === undefined ? undefined : JSON.stringify(walk(value, inRun).json);
  } catch {
    return undefined;
  }
}

export function changesBetween(before: Members, after: Members, path: VarPath = []): VarChange[] {
  const names = namesIn(before, after);
  return names.flatMap((name) => changesOf(memberOf(before, name), memberOf(after, name), [...path, name]));
}

export function changesOf(before: Json | undefined, after: Json | undefined, path: VarPath): VarChange[] {
  if (before === after) return [];
  if (after === undefined) return [{ path }];
  if (Array.isArray(before) && Array.isArray(after)) return changedItems(before, after, path);
  if (isObject(before) && isObject(after) && keepsOrder(before, after)) return changesBetween(before, after, path);
  const isSameForm = typeof after === "object" && !hasMembers(after) && textOf(before) === textOf(after);
  return isSameForm ? [] : [{ path, value: after }];
}

function changedItems(before: readonly Json[], after: readonly Json[], path: VarPath): VarChange[] {
  const kept = Math.min(before.length, after.length);
  const changes = after.slice(0, kept).flatMap((item, at) => changesOf(before[at], item, [...path, String(at)]));
  if (changes.length > Math.max(itemChangesMax, kept / 2)) return [{ path, value: after }];
  return before.length === after.length ? changes : [...changes, { path, kept, added: after.slice(kept) }];
}

/** Whether single changes give the members their order, on which a loop over them depends. */
function keepsOrder(before: Members, after: Members): boolean {
  const names = Object.keys(after);
  const ordered = Object.keys({ ...before, ...after }).filter((name) => Object.hasOwn(after, name));
  return ordered.every((name, at) => name === names[at]);
}

/**
 * Gives the variables after these changes. It copies each list and object on the path of a change.
 * @param read makes a new value from a stored one
 */
export function withChanges(
  vars: Members,
  changes: readonly VarChange[],
  read: (stored: Json) => Json = structuredClone,
): Members {
  const changed = { ...vars };
  const copies = new Set<Json>();
  for (const { path, value, kept, added } of changes) {
    const holder = copyAt(changed, path.slice(0, -1), copies);
    const name = path.at(-1) ?? "";
    const old = memberOf(holder, name);
    // Changed code may have removed the place of a change. That change is then left out.
    if (holder === undefined || (Array.isArray(holder) && old === undefined)) continue;
    if (added === undefined) setMember(holder, name, value === undefined ? value : read(value));
    else if (Array.isArray(old))
      setMember(holder, name, [...(old as Json[]).slice(0, kept), ...added.map((item) => read(item))]);
  }
  return changed;
}

/** Replaces each list and object on the path with a copy, unless it is one of `copies`. @returns the last one */
function copyAt(holder: Members, [name, ...rest]: VarPath, copies: Set<Json>): Members | undefined {
  if (name === undefined) return holder;
  const member = memberOf(holder, name);
  if (!hasMembers(member)) return undefined;
  if (copies.has(member)) return copyAt(member, rest, copies);
  const copy = Array.isArray(member) ? [...(member as Json[])] : { ...member };
  copies.add(copy);
  setMember(holder, name, copy);
  return copyAt(copy as Members, rest, copies);
}

/**
 * Whether this is a list, or an object whose JSON has its members. A form, and the `Date` or `Map` that it stands for,
 * changes only as a whole.
 */
export function hasMembers(value: Json | undefined): value is Members {
  if (typeof value !== "object" || value === null) return false;
  const prototype = Object.getPrototypeOf(value) as object;
  if (prototype === Array.prototype) return true;
  const isOfClass = prototype !== Object.prototype;
  if (isOfClass && (Reflect.get(value, lostKey) ?? (value instanceof Kept || registry.byPrototype.has(prototype))))
    return false;
  if (isOfClass && !["Object", "Array"].includes(kindOf(value))) return false;
  return typeof (value as { toJSON?: unknown }).toJSON !== "function" && !isSpecial(value);
}

export function isObject(value: Json | undefined): value is Members {
  return hasMembers(value) && !Array.isArray(value);
}

/** Whether this is a `Map` or a `Set`. The code may refer to it elsewhere, so a replay must keep its identity. */
export function isCollection(value: unknown): value is Map<unknown, unknown> | Set<unknown> {
  return value instanceof Map || value instanceof Set;
}

/** The variables as a commit stores them. @throws SlctError `not_durable` */
export function storedVars(vars: Members): Members {
  const given = Object.entries(vars).filter(([, value]) => value !== undefined && typeof value !== "function");
  return Object.fromEntries(given.map(([name, value]) => [name, toStored(value, `p.vars.${name}`, "not_durable")]));
}

export function namesIn(one: Members, other: Members): string[] {
  return [...new Set([...Object.keys(one), ...Object.keys(other)])];
}

export function memberOf(holder: Json | undefined, name: string): Json | undefined {
  return hasMembers(holder) && Object.hasOwn(holder, name) ? holder[name] : undefined;
}

export function valueAt(vars: Members, path: VarPath): Json | undefined {
  return path.reduce<Json | undefined>(memberOf, vars);
}

/** An assignment would change the prototype if the name is `__proto__`, and would throw if the holder is frozen. */
export function setMember(holder: Members, name: string, value: Json | undefined): void {
  if (value === undefined) Reflect.deleteProperty(holder, name);
  else Reflect.defineProperty(holder, name, { value, enumerable: true, writable: true, configurable: true });
}
