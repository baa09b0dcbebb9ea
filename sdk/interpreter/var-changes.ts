/**
 * Compares and changes copies of `p.vars`. A stored change has only the parts that differ, because otherwise each loop of
 * a large map would store the progress of all items.
 *
 * Unlike a change of a spilled value, it must also fit a value that parallel code has changed meanwhile.
 */
import type { Json } from "../../protocol/responses.js";
import type { VarChange } from "../../runs/format/run.js";
import { isRecord } from "../values/options.js";

export type Members = Record<string, Json>;

/** The JSON of each variable. It is a copy that no code can change. */
export type VarTexts = ReadonlyMap<string, string>;

export function textsOf(vars: Readonly<Members>): VarTexts {
  const texts = new Map<string, string>();
  for (const [name, value] of Object.entries(vars)) {
    const text = textOf(value);
    if (text !== undefined) texts.set(name, text);
  }
  return texts;
}

/** Undefined for a value that is no JSON. The runner reports such a variable at the end of the turn. */
export function textOf(value: Json | undefined): string | undefined {
  try {
    return JSON.stringify(value);
  } catch {
    return undefined;
  }
}

export function valueOf(text: string | undefined): Json | undefined {
  return text === undefined ? undefined : (JSON.parse(text) as Json);
}

export function varsOf(texts: VarTexts): Members {
  return Object.fromEntries([...texts].map(([name, text]) => [name, JSON.parse(text) as Json]));
}

/** The variables that are new, changed or deleted. */
export function changedNames(before: VarTexts, after: VarTexts): string[] {
  return [...new Set([...before.keys(), ...after.keys()])].filter((name) => before.get(name) !== after.get(name));
}

export function changesBetween(before: VarTexts, after: VarTexts, names = changedNames(before, after)): VarChange[] {
  return names.flatMap((name) => changesOf([name], valueOf(before.get(name)), valueOf(after.get(name))));
}

function changesOf(path: readonly string[], before: Json | undefined, after: Json | undefined): VarChange[] {
  if (after === undefined) return [{ path }];
  if (Array.isArray(before) && Array.isArray(after)) return changedItems(path, before, after);
  if (isRecord(before) && isRecord(after) && keepsOrder(before, after)) return changedMembers(path, before, after);
  return before === after ? [] : [{ path, value: after }];
}

function changedMembers(path: readonly string[], before: Members, after: Members): VarChange[] {
  const names = new Set([...Object.keys(before), ...Object.keys(after)]);
  return [...names].flatMap((name) => changesOf([...path, name], memberOf(before, name), memberOf(after, name)));
}

/** A list with more changed items than this, and than half of its items, is stored whole. */
const itemChangesMax = 4;

function changedItems(path: readonly string[], before: readonly Json[], after: readonly Json[]): VarChange[] {
  const kept = Math.min(before.length, after.length);
  const changes = after.slice(0, kept).flatMap((item, at) => changesOf([...path, String(at)], before[at], item));
  if (changes.length > Math.max(itemChangesMax, kept / 2)) return [{ path, value: after }];
  return before.length === after.length ? changes : [...changes, { path, kept, added: after.slice(kept) }];
}

/** Whether single changes give the members their order, on which a loop over them depends. */
function keepsOrder(before: Members, after: Members): boolean {
  const names = Object.keys(after);
  const ordered = Object.keys({ ...before, ...after }).filter((name) => Object.hasOwn(after, name));
  return ordered.every((name, at) => name === names[at]);
}

/** Gives the variables after these changes. It copies each list and object on the path of a change. */
export function withChanges(vars: Readonly<Members>, changes: readonly VarChange[]): Members {
  const changed = { ...vars };
  const copies = new Set<Json>();
  for (const { path, value, kept, added } of structuredClone(changes)) {
    const holder = copyAt(changed, path.slice(0, -1), copies);
    const name = path.at(-1) ?? "";
    const old = memberOf(holder, name);
    // Changed code may have removed the place of a change. That change is then left out.
    if (holder === undefined || (Array.isArray(holder) && old === undefined)) continue;
    if (added === undefined) setMember(holder, name, value);
    else if (Array.isArray(old)) setMember(holder, name, [...(old as Json[]).slice(0, kept), ...added]);
  }
  return changed;
}

/** Replaces each list and object on the path with a copy, unless it is one of `copies`. @returns the last one */
function copyAt(holder: Members, [name, ...rest]: readonly string[], copies: Set<Json>): Members | undefined {
  if (name === undefined) return holder;
  const member = memberOf(holder, name);
  if (typeof member !== "object" || member === null) return undefined;
  if (copies.has(member)) return copyAt(member as Members, rest, copies);
  const copy = Array.isArray(member) ? [...(member as Json[])] : { ...member };
  copies.add(copy);
  setMember(holder, name, copy);
  return copyAt(copy as Members, rest, copies);
}

export function memberOf(holder: Readonly<Members> | undefined, name: string): Json | undefined {
  return holder !== undefined && Object.hasOwn(holder, name) ? holder[name] : undefined;
}

/** An assignment would change the prototype if the name is `__proto__`. */
export function setMember(holder: Members, name: string, value: Json | undefined): void {
  if (value === undefined) delete holder[name];
  else Object.defineProperty(holder, name, { value, enumerable: true, writable: true, configurable: true });
}
