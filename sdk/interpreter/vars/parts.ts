/**
 * Divides `p.vars` among a loop and the code next to it. A part is a variable, a member of an object, or a member of an
 * item that keeps its position in its list.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import type { ReplacedVars, VarChange, VarPath } from "../../../runs/format/run.ts";
import { hasMembers, isObject, memberOf, namesIn, textOf, valueAt, type Members } from "./changes.ts";
import { replacedDepthOf } from "./identity.ts";

/** A loop with more parts than this gets the whole variables. It also keeps at most so many deleted ones. */
const partsMax = 100;

export interface ChangedPart {
  readonly path: VarPath;
  /** The part is a list that has got more items, while the others have kept their positions. */
  readonly hasGrown?: true;
}

export function changedParts(before: Json | undefined, after: Json | undefined, path: VarPath = []): ChangedPart[] {
  if (before === after) return [];
  if (isObject(before) && isObject(after))
    return namesIn(before, after).flatMap((name) => changedMember(before, after, path, name));
  if (!Array.isArray(before) || !Array.isArray(after)) return textOf(before) === textOf(after) ? [] : [{ path }];
  if (after.length < before.length) return [{ path }];
  const changed = Object.keys(before).filter((at) => textOf(memberOf(before, at)) !== textOf(memberOf(after, at)));
  const left = new Set(changed.map((at) => textOf(memberOf(before, at))));
  const reached = [...changed.map((at) => memberOf(after, at)), ...(after as Json[]).slice(before.length)];
  const haveMoved = reached.some((item) => left.has(textOf(item)));
  const areRows = changed.every((at) => isObject(memberOf(before, at)) && isObject(memberOf(after, at)));
  if (haveMoved || !areRows) return [{ path }];
  const growth = after.length > before.length ? [{ path, hasGrown: true as const }] : [];
  return [...changed.flatMap((at) => changedMember(before, after, path, at)), ...growth];
}

function changedMember(before: Json, after: Json, path: VarPath, name: string): ChangedPart[] {
  return changedParts(memberOf(before, name), memberOf(after, name), [...path, name]);
}

/**
 * The parts of a loop after these changes.
 * @param isOwn false if other code has made them. The loop then gets a part only if its own parts lie within it
 */
export function withParts(
  own: readonly VarPath[],
  parts: readonly ChangedPart[],
  isOwn: boolean,
  most = partsMax,
): readonly VarPath[] {
  let paths = own;
  for (const { path, hasGrown } of parts) {
    const isAround = !hasGrown && paths.some((one) => isWithin(one, path));
    if ((isOwn || isAround) && !paths.some((one) => isWithin(path, one)))
      paths = [...paths.filter((one) => !isWithin(one, path)), path];
  }
  return paths === own ? own : limited(paths, most);
}

/** These paths without repetitions. If they are too many, their whole variables stand for them. */
export function limited(paths: readonly VarPath[], most = partsMax): readonly VarPath[] {
  const distinct = [...new Map(paths.map((path) => [JSON.stringify(path), path])).values()];
  if (distinct.length <= most) return distinct;
  return [...new Set(distinct.map(([name = ""]) => name))].map((name) => [name]);
}

/** The variables and members that `after` lacks. A replaced object is not searched, because it never had them. */
export function missingParts(before: Members, after: Members, replaced: ReplacedVars, path: VarPath = []): VarPath[] {
  return Object.entries(before).flatMap(([name, earlier]) => {
    const later = memberOf(after, name);
    if (later === undefined) return [[...path, name]];
    const isReplaced = path.length >= replacedDepthOf(replaced, path[0] ?? name);
    if (earlier === later || isReplaced || !isObject(earlier) || !isObject(later)) return [];
    return missingParts(earlier, later, replaced, [...path, name]);
  });
}

/** Whether these changes have moved the items of a list that has, or is within, one of the own parts. */
export function movesParts(own: readonly VarPath[], parts: readonly ChangedPart[], earlier: Members): boolean {
  const isOwn = (path: VarPath) => own.some((one) => isWithin(one, path) || isWithin(path, one));
  return parts.some(({ path, hasGrown }) => !hasGrown && Array.isArray(valueAt(earlier, path)) && isOwn(path));
}

/** Leaves out the oldest deleted variables, of which a loop that never ends could collect any number. */
export function withoutOldParts(own: readonly VarPath[], vars: Members): readonly VarPath[] {
  const forgotten = new Set(own.filter(([name = ""]) => !Object.hasOwn(vars, name)).slice(0, -partsMax));
  return own.filter((path) => !forgotten.has(path));
}

export function isWithin(path: VarPath, around: VarPath): boolean {
  return around.every((name, at) => path[at] === name);
}

/** The changes that give `vars` these parts of `source`. A part whose place is missing brings that place along. */
export function copiedParts(vars: Members, source: Members, paths: readonly VarPath[]): VarChange[] {
  return paths.map((whole) => {
    const hasPlace = (length: number) => [vars, source].every((one) => hasPlaceAt(one, whole.slice(0, length)));
    const missing = whole.findIndex((_, at) => !hasPlace(at + 1));
    const path = missing < 0 ? whole : whole.slice(0, missing);
    const value = valueAt(source, path);
    return value === undefined ? { path } : { path, value };
  });
}

function hasPlaceAt(vars: Members, path: VarPath): boolean {
  const holder = valueAt(vars, path.slice(0, -1));
  return hasMembers(holder) && (!Array.isArray(holder) || Object.hasOwn(holder, path.at(-1) ?? ""));
}
