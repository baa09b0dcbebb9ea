/**
 * Compares the records of the naive model with those of the engine.
 */
import { isDeepStrictEqual } from "node:util";
import { chanSeen, waitersIn } from "../../../../select/channels/chan.ts";
import { dataOf } from "../../../../select/states/data.ts";
import { dueOf, keys } from "../../../../select/keys.ts";
import type { Deadline } from "../../../../select/timers/timer.ts";
import type { Chan, Need, Raw, Select, State } from "../../../../select/types.ts";
import type { Records } from "./invariants.ts";
import { entriesIn } from "../journals.ts";
import { placesOf } from "../places.ts";
import { canon, sameResult } from "../verdict.ts";
import type { ModelDeadline, ModelSelect, ModelState } from "../records.ts";
import { textOf, type World } from "../world.ts";

type Report = (problem: string) => void;

interface Both {
  readonly records: Records;
  readonly world: World;
  /** Names of anonymous states: that in the engine → that in the model. */
  readonly names: ReadonlyMap<string, string>;
}

function same(report: Report, what: string, engine: unknown, model: unknown): void {
  if (engine === model || isDeepStrictEqual(engine, model)) return;
  const left = canon(engine ?? null);
  const right = canon(model ?? null);
  if (left !== right) report(`${what}: engine ${left}, model ${right}`);
}

/**
 * Anonymous states have different names in the engine and in the model. They are matched by the request that waits for
 * them.
 */
export function modelNames(world: World, records: Records): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  for (const state of records.states.values()) {
    if (!state.anonymous) continue;
    const holders = canon(records.demands.get(keys.demand(state.anonymous.demand))?.holders);
    const found = [...world.states.values()].find((one) => one.anonymous && canon(one.anonymous.holders) === holders);
    if (found) names.set(state.id, found.id);
  }
  return names;
}

function compareSelect(engine: Select, model: ModelSelect, where: string, report: Report): void {
  same(report, `${where} choice`, engine.choice, model.choice);
  same(report, `${where} cases`, engine.cases, model.cases);
  const agree =
    model.result && engine.result ? sameResult(model.result, engine.result) : !model.result === !engine.result;
  if (!agree) report(`${where}: engine ${canon(engine.result ?? null)}, model ${canon(model.result ?? null)}`);
}

function compareState({ records, world }: Both, engine: State, model: ModelState, report: Report): void {
  const check = (what: string, left: unknown, right: unknown) => same(report, `${model.id} ${what}`, left, right);
  if (!model.anonymous)
    check("selects", engine.selects.map(({ id }) => id).sort(), model.selects.map(({ id }) => id).sort());
  for (const select of engine.selects) {
    const other = model.selects.find((one) => model.anonymous || one.id === select.id);
    if (other) compareSelect(select, other, `${model.id}/${select.id}`, report);
  }
  if (model.anonymous) return;
  check("version", engine.version, model.version);
  check("attempt", engine.attempt, model.attempt);
  check("limit of attempts", engine.attemptsMax, model.attemptsMax);
  check("callback", engine.callback?.uri, model.callback);
  check("limit", engine.limit, model.limit);
  check("at its end", engine.atEnd, model.atEnd);
  check("resumed by", engine.resumeOn, model.resumeOn);
  const places = placesOf(world, model).map(({ need, as, phase }) => ({ ...need, as, phase }));
  check("places", (engine.places ?? []).map(namePlace).sort(), places.map(namePlace).sort());
  check("vars", textOf(engine.vars), model.vars);
  check("data", textOf(dataOf(records.data, engine)), model.data);
  check("journal", entriesIn(records, engine), model.journal);
  check("paused", engine.paused?.reason, model.paused);
  check("failed", engine.failed ?? false, model.failed ?? false);
  check("delayed", engine.delayed?.untilMs, model.delayedUntilMs);
  check("last details", textOf(engine.lastDetails), model.lastDetails);
  check("last error", engine.lastError, model.lastError);
  check("time of the last error", engine.lastErrorAtMs, model.lastErrorAtMs);
  check("failing since", engine.failingSinceMs, model.failingSinceMs);
  check("created", engine.createdAtMs, model.createdAtMs);
  check("updated", engine.updatedAtMs, model.updatedAtMs);
  check("token", engine.lock?.token, model.lock?.token);
  check("lease end", engine.lock?.untilMs, model.lock?.untilMs);
  check("lease", engine.lock?.leaseMs, model.lock?.leaseMs);
  check("details", textOf(engine.lock?.details), model.lock?.details);
  check("delivered", engine.lock && [...engine.lock.delivered].sort(), model.lock && [...model.lock.delivered].sort());
}

function namePlace({ as, limit, key, weight, phase }: Need & { as: string; phase?: string | undefined }): string {
  return [as, limit, key, weight, phase].join(" ");
}

/** The model names the select of an anonymous state after that state. */
function nameSelect(
  names: ReadonlyMap<string, string>,
  one: { readonly state: string; readonly select: string },
): string {
  return names.get(one.state) ?? `${one.state}/${one.select}`;
}

function nameModelSelect(state: ModelState, select: ModelSelect): string {
  return state.anonymous ? state.id : `${state.id}/${select.id}`;
}

/** Compares the waiters in the order of the queue. Cases of one select that follow each other have no order. */
function compareQueue(both: Both, engine: Chan, side: "send" | "recv", report: Report): void {
  const { records, world, names } = both;
  const waiters = [...waitersIn(engine, side, (key) => records.waiters.get(key))];
  const found = waiters.map((one) => ({ select: nameSelect(names, one), at: one.case }));
  const expected = world.parked
    .filter((one) => one.chan === engine.id && one.side === side)
    .map((one) => ({ select: nameModelSelect(one.state, one.select), at: one.case }));
  same(report, `${engine.id} ${side} queue`, bySelect(found), bySelect(expected));
}

function bySelect(queue: readonly { readonly select: string; readonly at: number }[]): string[] {
  const groups: { select: string; cases: number[] }[] = [];
  for (const { select, at } of queue) {
    const last = groups.at(-1);
    if (last?.select === select) last.cases.push(at);
    else groups.push({ select, cases: [at] });
  }
  return groups.map(({ select, cases }) => `${select} ${cases.sort((a, b) => a - b).join()}`);
}

function compareChan(both: Both, engine: Chan, report: Report): void {
  const { records, world } = both;
  const model = world.chan(engine.id);
  const owners = world.ownersOf(engine.id).map(({ id }) => id);
  same(report, `${engine.id} owners`, ownersOf(records, engine), owners.sort());
  for (const { state, life, isUnread = false, isEarlier = false } of engine.owners ?? []) {
    const owner = world.ownersOf(engine.id).find((one) => one.id === state && one.life === life);
    const reference = owner && (model.references?.get(owner) ?? { isUnread: false, isEarlier: false });
    if (reference) same(report, `${engine.id} reference of ${state}`, { isUnread, isEarlier }, reference);
  }
  const values = Array.from({ length: engine.count }, (_, at) => {
    const value = records.values.get(keys.value(engine.id, engine.first + at)) as { readonly data?: Raw } | undefined;
    return textOf(value?.data) ?? null;
  });
  same(report, `${engine.id} explicit`, engine.explicit, model.explicit);
  same(report, `${engine.id} buffer`, engine.buffer, model.buffer);
  same(
    report,
    `${engine.id} values`,
    values,
    model.values.map((value) => value ?? null),
  );
  same(report, `${engine.id} closed`, engine.closed !== undefined, model.closed !== undefined);
  same(report, `${engine.id} close value`, textOf(engine.closed?.value), model.closed?.value);
  compareQueue(both, engine, "send", report);
  compareQueue(both, engine, "recv", report);
}

function ownersOf({ states, meta }: Records, { id, owners = [] }: Chan): string[] {
  const nowMs = meta?.nowMs ?? 0;
  const there = owners.filter((one) => {
    const { life, inherits } = states.get(one.state) ?? {};
    const isInherited = inherits !== undefined && one.life >= inherits.sinceLife && id.startsWith(inherits.prefix);
    return (life === one.life || isInherited) && nowMs < (one.untilMs ?? Infinity);
  });
  return there.map(({ state }) => state).sort();
}

function nameDeadline(dueMs: number, one: Deadline, names: ReadonlyMap<string, string>): string {
  if (one.kind === "request") return `${dueMs} request ${one.key}`;
  if (one.kind === "journal") return `${dueMs} journal ${one.owner.state}`;
  if (!("state" in one)) return `${dueMs} ${one.kind} ${"chan" in one ? one.chan : ""}`;
  return "case" in one
    ? `${dueMs} ${one.kind} ${nameSelect(names, one)} ${one.case}`
    : `${dueMs} ${one.kind} ${one.state}`;
}

function nameModelDeadline({ dueMs, kind, state, select, case: at, memory }: ModelDeadline): string {
  if (kind === "request") return `${dueMs} request ${memory}`;
  return select && state ? `${dueMs} ${kind} ${nameModelSelect(state, select)} ${at}` : `${dueMs} ${kind} ${state?.id}`;
}

/** The deadline of the model that belongs to a key of the engine; undefined if there is none. */
export function findDeadline(
  world: World,
  records: Records,
  names: ReadonlyMap<string, string>,
  key: string,
): ModelDeadline | undefined {
  const record = records.deadlines.get(key);
  if (!record) return undefined;
  const name = nameDeadline(dueOf(key), record, names);
  return world.deadlines.find((one) => nameModelDeadline(one) === name);
}

/** The channel as clients see it. */
function seenBy({ states, meta }: Records, chan: Chan): Chan | undefined {
  return chanSeen(chan, (key) => (key === keys.meta ? meta : states.get(key.slice(keys.state("").length))));
}

function compareDemands(records: Records, world: World, report: Report): void {
  const engine = [...records.demands.values()]
    .filter((one) => one.kind !== "select")
    .map(({ kind, match, slots, leaseMs, holders }) => ({
      kind,
      match,
      slots,
      leaseMs,
      holders,
    }));
  const model = world.demands.map(({ kind, match, slots, leaseMs, holders }) => ({
    kind,
    match,
    slots,
    leaseMs,
    holders,
  }));
  same(report, "demands", engine, model);
}

/**
 * @param skips states that did not change since they were compared last
 * @returns every difference, in words
 */
export function compareRecords(
  world: World,
  records: Records,
  skips: (engine: State) => boolean = () => false,
): readonly string[] {
  const problems: string[] = [];
  const report: Report = (problem) => problems.push(problem);
  const names = modelNames(world, records);
  const ids = [...records.states.keys()].map((id) => names.get(id) ?? id);
  same(report, "states", ids.sort(), [...world.states.keys()].sort());
  for (const state of records.states.values()) {
    const model = world.states.get(names.get(state.id) ?? state.id);
    if (model && !(skips(state) && !world.touched.has(model)))
      compareState({ records, world, names }, state, model, report);
  }
  const used = new Set([...world.chans.keys(), ...world.parked.map((one) => one.chan)]);
  const chans = [...records.chans.values()].flatMap((chan) => seenBy(records, chan) ?? []);
  same(report, "channels", chans.map(({ id }) => id).sort(), [...used].sort());
  for (const chan of chans) compareChan({ records, world, names }, chan, report);
  // The model deletes channels and journals with their owners, and the engine does it later. The checks of takes cover
  // the deadlines of pools.
  const armed = [...records.deadlines]
    .filter(([, { kind }]) => kind !== "owned" && kind !== "values" && kind !== "journal" && kind !== "pool")
    .map(([key, one]) => nameDeadline(dueOf(key), one, names));
  same(report, "deadlines", armed.sort(), world.deadlines.map(nameModelDeadline).sort());
  compareDemands(records, world, report);
  same(report, "requests", records.requests.size, world.memory.size);
  return problems;
}
