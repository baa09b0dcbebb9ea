/**
 * Refusals in the naive model. If there are several reasons to refuse a request and their order is not documented, each
 * of them is correct. So the result is a set.
 */
import type { ErrorCode } from "../../../protocol/errors.ts";
import type { CloseSpec, MakeSpec, PatchCommand, PutCommand } from "../../../select/command.ts";
import type { Case, CaseSpec, SelectSpec } from "../../../select/types.ts";
import { keepsTooMany } from "./journals.ts";
import type { ModelSelect, ModelState } from "./records.ts";
import { canon } from "./verdict.ts";
import { textOf, type World } from "./world.ts";

/** The codes of all reasons to refuse a request. Empty: it must be accepted. */
export type Objections = Set<ErrorCode>;

/** The case as it is stored: `after` counts from the time of the entry. */
export function settle(spec: CaseSpec, nowMs: number): Case {
  if ("ofRun" in spec) return { op: "recv", chan: spec.chan };
  if (spec.op !== "time") return spec;
  return spec.form.kind === "after"
    ? { op: "time", form: spec.form, deadlineMs: nowMs + spec.form.afterMs }
    : { op: "time", form: spec.form, deadlineMs: (spec as { readonly deadlineMs: number }).deadlineMs };
}

/** The model allows every ready case for `timely`, because it only narrows the random choice. */
export function storedChoice({ choice }: Pick<SelectSpec, "choice">): ModelSelect["choice"] {
  return choice === "order" ? "order" : "random";
}

function sameCase(one: Case, spec: CaseSpec | undefined): boolean {
  if (one.op !== spec?.op) return false;
  if (one.op === "time" && spec.op === "time") {
    if (spec.form.kind === "after") return one.form.kind === "after" && one.form.afterMs === spec.form.afterMs;
    return one.deadlineMs === (spec as { readonly deadlineMs: number }).deadlineMs;
  }
  if (one.op === "recv" && spec.op === "recv") return one.chan === spec.chan && one.notBeforeMs === spec.notBeforeMs;
  if (one.op === "send" && spec.op === "send") {
    const data = (textOf(one.data) ?? "null") === (textOf(spec.data) ?? "null");
    return data && one.chan === spec.chan && one.notBeforeMs === spec.notBeforeMs;
  }
  return one.op !== "take" || canon(one) === canon(spec);
}

export function unchanged(select: ModelSelect, spec: SelectSpec): boolean {
  const equal = select.cases.every((one, at) => sameCase(one, spec.cases[at]));
  return equal && select.cases.length === spec.cases.length && select.choice === storedChoice(spec);
}

function objectToShape(specs: readonly SelectSpec[], objections: Objections): void {
  const ids = new Set(specs.map((spec) => spec.id));
  if (ids.size !== specs.length) objections.add("bad_request");
  for (const spec of specs) {
    if (spec.cases.filter((one) => one.op === "default").length > 1) objections.add("bad_request");
  }
}

/** What Make and Close would find if they ran in their order. Selects that are cancelled no longer wait. */
function objectToChans(
  world: World,
  command: { readonly make?: readonly MakeSpec[]; readonly close?: readonly CloseSpec[] },
  cancelled: readonly ModelSelect[],
  found: Objections,
): void {
  const made = new Map<string, number>();
  for (const one of command.make ?? []) {
    const { chan, buffer } = one;
    const before = made.get(chan);
    const objection = before === undefined ? objectToMake(world, one, cancelled) : undefined;
    if (objection) found.add(objection);
    if (before !== undefined && before !== buffer) found.add("exists");
    made.set(chan, buffer);
  }
  const closed = new Set<string>();
  for (const { chan, ifOpen } of command.close ?? []) {
    if (!ifOpen && (closed.has(chan) || world.chan(chan).closed)) found.add("closed");
    closed.add(chan);
  }
}

export function objectToMake(
  world: World,
  make: MakeSpec,
  cancelled: readonly ModelSelect[] = [],
): ErrorCode | undefined {
  const chan = world.chan(make.chan);
  if (chan.closed) return "closed";
  const isKept = make.keepWaiters === true;
  const waits = !isKept && world.parked.some((one) => one.chan === make.chan && !cancelled.includes(one.select));
  return waits || (chan.explicit && chan.buffer !== make.buffer) ? "exists" : undefined;
}

/** Compares the lease of a state with the token of the request. */
export function objectToLock(state: ModelState, token: string | undefined, nowMs: number): Objections {
  const held = state.lock && state.lock.token === token && nowMs <= state.lock.untilMs;
  return new Set(held ? [] : ["lock_error"]);
}

function objectToCancel(state: ModelState, command: PutCommand | PatchCommand, found: Objections): void {
  const listed = command.kind === "put" ? command.selects : (command.add ?? []);
  for (const id of command.cancel ?? []) {
    const select = state.selects.find((one) => one.id === id);
    if (!select || listed.some((spec) => spec.id === id)) found.add("bad_request");
    if (select?.result) found.add("already_resolved");
  }
}

function objectToListed(state: ModelState, command: PutCommand, found: Objections): void {
  const delivered = (id: string) => state.lock?.delivered.has(id) === true;
  const isNew = (id: string) => !state.selects.some((select) => select.id === id);
  if (command.selects.some(({ id, carriesResult }) => carriesResult && isNew(id))) found.add("bad_request");
  for (const select of state.selects) {
    const spec = command.selects.find((one) => one.id === select.id);
    if (command.hold && delivered(select.id)) continue;
    if (delivered(select.id)) {
      if (spec?.carriesResult) found.add("result_not_processed");
    } else if (select.result) {
      if (spec && !unchanged(select, spec)) found.add("bad_request");
    } else if (!spec) {
      if (!command.cancel?.includes(select.id)) found.add("select_dropped");
    } else if (!unchanged(select, spec)) found.add("bad_request").add("select_dropped");
  }
}

/** All reasons to refuse `command` but its conditions, in any order; `state` is undefined if it does not exist. */
export function objectTo(world: World, command: PutCommand | PatchCommand, state: ModelState | undefined): Objections {
  const found: Objections = new Set();
  const listed = command.kind === "put" ? command.selects : (command.add ?? []);
  const isForced = command.kind === "patch" && command.force === true;
  const isAmended = command.kind === "patch" && command.amend === true;
  const cancelled = state?.selects.filter((select) => isForced || command.cancel?.includes(select.id)) ?? [];
  if (keepsTooMany(command, state)) found.add("bad_request");
  objectToShape(listed, found);
  objectToChans(world, command, cancelled, found);
  for (const spawn of command.spawn ?? []) objectToShape(spawn.selects, found);
  const taken = (command.spawn ?? []).filter(
    (spawn, at, all) =>
      spawn.id === command.id || world.states.has(spawn.id) || all.findIndex((one) => one.id === spawn.id) < at,
  );
  if (command.strict && taken.length > 0) found.add("exists");
  const stays = (id: string) =>
    !isForced &&
    state?.selects.some((one) => one.id === id) &&
    (isAmended || command.hold || !state.lock?.delivered.has(id));
  const children = (command.spawn ?? []).filter((spawn) => !taken.includes(spawn));
  const added = [...listed.filter(({ id }) => !stays(id)), ...children.flatMap(({ selects }) => selects)];
  if (needsUnknownLimit(world, command, added)) found.add("bad_request");
  if (!state) {
    if (listed.some(({ carriesResult }) => carriesResult)) found.add("bad_request");
    if (command.kind === "patch" || command.lock !== undefined) found.add("not_found");
    if (command.hold || (command.cancel && command.cancel.length > 0)) found.add("bad_request");
    return found;
  }
  if (isForced) return found;
  if (!isAmended) for (const code of objectToLock(state, command.lock, world.nowMs)) found.add(code);
  objectToCancel(state, command, found);
  if (command.kind === "put") objectToListed(state, command, found);
  else objectToAdded(state, command, found);
  return found;
}

function needsUnknownLimit(world: World, command: PutCommand | PatchCommand, added: readonly SelectSpec[]): boolean {
  const limitOf = (id: string) =>
    (id === command.id && command.limit !== undefined ? command : world.states.get(id))?.limit;
  const needs = added.flatMap(({ cases }) => cases).flatMap((one) => (one.op === "take" ? one.needs : []));
  return needs.some(({ limit, fallback }) => !fallback && !limitOf(limit));
}

function objectToAdded(state: ModelState, command: PatchCommand, found: Objections): void {
  for (const spec of command.add ?? []) {
    const select = state.selects.find((one) => one.id === spec.id);
    const processed = select?.result && state.lock?.delivered.has(spec.id) && !command.hold && !command.amend;
    if (select && !processed) found.add("bad_request");
    if (processed && spec.carriesResult) found.add("result_not_processed");
  }
}
