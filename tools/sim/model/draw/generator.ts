/**
 * Random commands for the select engine. They use few names, so that they often concern the same states and channels.
 *
 * One step is one number. The command follows from that number and from what the model holds at that moment. So the
 * other steps still make sense when some are removed.
 */
import { largeBytes } from "../../../../cluster/store/record.ts";
import type { Command, Extras, MakeSpec, PatchCommand, PutCommand, SpawnSpec } from "../../../../select/command.ts";
import { dataInStateMax } from "../../../../select/states/data.ts";
import type { CaseSpec, Raw, Ref, SelectSpec } from "../../../../select/types.ts";
import type { Random } from "../../../random.ts";
import { journalOf } from "../journals.ts";
import { conditionOf, debtOf, endTraitsOf, lifeOf, referenceOf, runPartsOf, startOf, takeOf } from "./life-draws.ts";
import { chans, ids } from "./names.ts";
import { digestOf, optional, respell } from "./spelling.ts";
import type { ModelState } from "../records.ts";
import type { World } from "../world.ts";

/** All that a command may refer to. */
export interface Context {
  readonly world: World;
  readonly random: Random;
  readonly nowMs: number;
  /** Log index of the command. It makes values and refs unique. */
  readonly index: number;
  /** Tokens of all leases, current and old. */
  readonly tokens: readonly string[];
  /** Keys of deadlines that were armed: due, not due yet, or no longer valid. */
  readonly deadlines: readonly string[];
}

const prefixes = ["", "", "заказ", "订单"] as const;
const delays = [0, 1, 10, 1_000, 5_000, 40_000] as const;

const raw = (text: string): Raw => new Uint8Array(Buffer.from(text));

function refOf({ random, index }: Context): Ref {
  return { node: random.pick(["n1", "n2"]), epoch: random.pick([1, 2]), seq: index };
}

function chanOf({ random }: Context): string | null {
  return random.chance(0.04) ? null : random.pick(chans);
}

/** @param favourite a channel for half of the cases of one select, so that a select can often meet itself */
function caseOf(context: Context, name: string, favourite: string): CaseSpec {
  const { random, nowMs } = context;
  const later = random.chance(0.2) ? { notBeforeMs: nowMs + random.pick(delays) - 5 } : {};
  const dice = random.next();
  const chan = random.chance(0.5) ? favourite : chanOf(context);
  if (dice < 0.38) return { op: "recv", chan, ...later };
  if (dice < 0.78) {
    return { op: "send", chan, ...(random.chance(0.95) ? { data: raw(`"${name}"`) } : {}), ...later };
  }
  if (dice < 0.86) return { op: "time", form: { kind: "after", afterMs: random.pick(delays) } };
  if (dice < 0.9) {
    const deadlineMs = nowMs + random.pick(delays) - random.pick([0, 0, 2_000]);
    return random.chance(0.5)
      ? { op: "time", form: { kind: "at" }, deadlineMs }
      : { op: "time", form: { kind: "chan", chan: String(deadlineMs / 1000) }, deadlineMs };
  }
  return { op: "default" };
}

function casesOf(context: Context, name: string): readonly CaseSpec[] {
  const count = context.random.pick([0, 1, 1, 1, 2, 2, 2, 3, 4]);
  const favourite = context.random.pick(chans);
  const cases = Array.from({ length: count }, (_, at) => caseOf(context, `${name}.${at}`, favourite));
  const first = cases.findIndex((one) => one.op === "default");
  return cases.filter((one, at) => one.op !== "default" || at === first);
}

function selectOf(context: Context, id: string, name: string): SelectSpec {
  const choice = context.random.chance(0.3) ? "order" : "random";
  const cases = casesOf(context, `${context.index}.${name}`);
  if (context.random.chance(0.2))
    return { id, choice, cases: [...cases.slice(0, 1), referenceOf(context.random, context.nowMs)] };
  if (context.random.chance(0.6)) return { id, choice, cases };
  const others = cases.filter(({ op }) => op !== "default" && context.random.chance(0.4));
  return { id, choice, cases: others.toSpliced(context.random.below(2), 0, takeOf(context.random, context.nowMs)) };
}

function newSelects(context: Context, taken: readonly string[], name = "s"): readonly SelectSpec[] {
  const count = context.random.pick([0, 1, 1, 1, 2, 3]);
  const free = ["1", "2", "3", "4", "5"].filter((id) => !taken.includes(id));
  return free.slice(0, count).map((id) => selectOf(context, id, `${name}${id}`));
}

function spawnOf(context: Context, at: number): SpawnSpec {
  const { random } = context;
  return {
    id: random.pick(ids),
    ...(random.chance(0.3) ? { data: raw(`{"spawned":${at}}`) } : {}),
    ...(random.chance(0.1) ? { callback: { type: 1, uri: "http://x" } } : {}),
    ...optional("own", ownOf(random)),
    ...endTraitsOf(random),
    selects: newSelects(context, [], `p${at}.`),
  };
}

function ownOf(random: Random): readonly string[] | undefined {
  return random.chance(0.15) ? chans.filter(() => random.chance(0.5)) : undefined;
}

export function bufferOf(random: Random): Omit<MakeSpec, "chan"> {
  return { buffer: random.below(3), ...(random.chance(0.5) ? { keepWaiters: true } : {}) };
}

function extrasOf(context: Context, state?: ModelState): Extras {
  const { random } = context;
  const some = <T>(p: number, make: () => T): readonly T[] | undefined => (random.chance(p) ? [make()] : undefined);
  return {
    ...optional(
      "make",
      some(0.08, () => ({ chan: random.pick(chans), ...bufferOf(random) })),
    ),
    ...optional(
      "close",
      some(0.06, () => ({ chan: random.pick(chans), ...(random.chance(0.3) ? { value: raw(`"closed"`) } : {}) })),
    ),
    ...optional(
      "spawn",
      random.chance(0.12) ? Array.from({ length: 1 + random.below(2) }, (_, at) => spawnOf(context, at)) : undefined,
    ),
    ...optional("journal", journalOf(random, state?.journal.length ?? 0)),
    ...optional("own", ownOf(random)),
    ...optional(
      "disown",
      some(0.06, () => random.pick(chans)),
    ),
    ...(random.chance(0.05) ? { strict: true } : {}),
    ...(context.index % 4 === 0 ? { failed: true } : {}),
  };
}

/** Data of three sizes: they are stored in the record of the state, in one of their own, or in a value file. */
function someData(random: Random): Raw {
  const dice = random.next();
  let text = "é\u0301";
  if (dice < 0.1) text = "ж𠮷".repeat(largeBytes / 4);
  else if (dice < 0.3) text = "ж𠮷".repeat(dataInStateMax / 6);
  return raw(`{"n":${random.below(100)},"text":"${text}"}`);
}

function bodyOf({ random }: Context) {
  return {
    ...(random.chance(0.3) ? { data: someData(random) } : {}),
    ...(random.chance(0.1) ? { vars: raw(`{"v":${random.below(9)}}`) } : {}),
    ...(random.chance(0.12) ? { callback: { type: 1 as const, uri: "http://x" } } : {}),
    ...(random.chance(0.15) ? { attemptsMax: random.pick([null, 0, 1, 5]) } : {}),
  };
}

export function mutationOf({ random }: Context, state?: ModelState) {
  return {
    ...(random.chance(0.08) ? { requestId: random.pick(["r1", "r2", "r3"]) } : {}),
    ...(state && random.chance(0.04) ? { ifVersion: state.version - random.pick([0, 0, 1]) } : {}),
  };
}

/** Mostly the current lease; sometimes an old one, that of another state, or none. */
export function lockOf({ random, tokens }: Context, state: ModelState | undefined) {
  const dice = random.next();
  if (state?.lock && dice < 0.85) return { lock: state.lock.token };
  if (dice < 0.9) return {};
  return { lock: random.any(tokens) ?? "never" };
}

export function stateOf({ random, world }: Context, wanted: (state: ModelState) => boolean): ModelState | undefined {
  const visible = [...world.states.values()].filter((state) => !state.anonymous);
  return (random.chance(0.9) ? random.any(visible.filter(wanted)) : undefined) ?? random.any(visible);
}

function waitOf(context: Context) {
  return context.random.chance(0.25)
    ? { wait: { ref: refOf(context), leaseMs: context.random.pick([1_000, 30_000]) } }
    : {};
}

export function createOf(context: Context): PutCommand {
  const body = { ...bodyOf(context), ...extrasOf(context), selects: newSelects(context, []) };
  const free = ids.filter((id) => !context.world.states.has(id));
  const id = (context.random.chance(0.8) ? context.random.any(free) : undefined) ?? context.random.pick(ids);
  return { kind: "put", id, ...mutationOf(context), ...body, digest: digestOf(body), ...waitOf(context) };
}

/** Selects to cancel: sometimes some of the state, sometimes one that does not exist. */
function cancelOf({ random }: Context, state: ModelState | undefined): readonly string[] {
  const candidates = state?.selects.filter((select) => !state.lock?.delivered.has(select.id)) ?? [];
  return candidates
    .flatMap((select) => (random.chance(0.08) ? [select.id] : []))
    .concat(random.chance(0.01) ? ["9"] : []);
}

export function commitOf(context: Context): PutCommand {
  const { random } = context;
  const state = stateOf(context, (one) => one.lock !== undefined);
  const cancel = cancelOf(context, state);
  const kept = (state?.selects ?? []).flatMap((select): SelectSpec[] => {
    const delivered = state?.lock?.delivered.has(select.id) === true;
    if (delivered && !random.chance(0.02)) return [];
    if (cancel.includes(select.id) || random.chance(0.03)) return [];
    const again = respell(select, random.chance(0.3));
    return [delivered ? { ...again, carriesResult: true } : again];
  });
  const hold = random.chance(0.12);
  const undelivered = (state?.selects ?? []).filter((one) => hold || !state?.lock?.delivered.has(one.id));
  const taken = [...kept, ...undelivered].map(({ id }) => id);
  const selects = [...kept, ...newSelects(context, taken)];
  const body = {
    ...bodyOf(context),
    ...extrasOf(context, state),
    ...(hold ? { hold: true } : {}),
    ...(cancel.length > 0 ? { cancel } : {}),
    selects,
  };
  const id = state?.id ?? random.pick(ids);
  const head = { kind: "put" as const, id, ...mutationOf(context, state), ...lockOf(context, state) };
  return { ...head, ...body, digest: digestOf(body), ...waitOf(context) };
}

export function patchOf(context: Context): PatchCommand {
  const { random } = context;
  const state = stateOf(context, (one) => one.lock !== undefined);
  const cancel = cancelOf(context, state);
  const hold = random.chance(0.12);
  const taken = (state?.selects ?? []).filter((one) => hold || !state?.lock?.delivered.has(one.id)).map(({ id }) => id);
  const body = {
    ...bodyOf(context),
    ...(random.chance(0.05) ? { data: null, vars: null, callback: null } : {}),
    ...extrasOf(context, state),
    ...(hold ? { hold: true } : {}),
    ...(cancel.length > 0 ? { cancel } : {}),
    add: newSelects(context, random.chance(0.02) ? [] : taken),
  };
  const id = state?.id ?? random.pick(ids);
  const head = { kind: "patch" as const, id, ...mutationOf(context, state), ...lockOf(context, state) };
  return { ...head, ...body, digest: digestOf({ patch: body }), ...waitOf(context) };
}

/** Adds the parts of life-draws.ts. */
export function withLife<C extends PutCommand | PatchCommand>({ world, random }: Context, command: C): C {
  const life = lifeOf(random, command.id, world.states.get(command.id));
  const more = { ...life, ...debtOf(random), ...runPartsOf(random, command.id) };
  return { ...command, ...more, digest: command.digest + digestOf(more) };
}

/** A change that needs no lock. */
export function unlockedOf(context: Context): Command {
  const { random, index } = context;
  const dice = random.next();
  const state = stateOf(context, (one) => dice > 0.25 || one.selects.length === 0);
  const head = { id: state?.id ?? random.pick(ids), ...mutationOf(context, state), digest: `${index}` };
  if (dice < 0.45)
    return withLife(context, { ...createOf(context), ...(dice < 0.35 && head), ...startOf(random, index) });
  if (dice < 0.5)
    return { kind: "patch", ...head, if: conditionOf(random, state), close: [{ chan: random.pick(chans) }] };
  if (dice < 0.6) return { kind: "pause", id: head.id, reason: "request" };
  const body = {
    ...bodyOf(context),
    ...extrasOf(context, state),
    failed: random.chance(0.6),
    ...(random.chance(0.3) && { data: someData(random), nest: "ran" }),
    add: random.chance(0.3) ? [] : newSelects(context, []),
  };
  if (dice < 0.8) return withLife(context, { kind: "patch", ...head, force: true, ...body, ...waitOf(context) });
  const known = state?.selects.map(({ id }) => id) ?? [];
  const selects = {
    cancel: known.filter(() => random.chance(0.15)),
    add: newSelects(context, random.chance(0.1) ? [] : known),
  };
  return withLife(context, { kind: "patch", ...head, amend: true, ...(random.chance(0.6) && body), ...selects });
}

export function anonymousOf(context: Context): Command {
  const { random } = context;
  const cases = casesOf(context, `${context.index}`);
  return {
    kind: "select",
    ...(random.chance(0.35) ? { requestId: random.pick(["r1", "r2"]) } : {}),
    route: "select",
    cases,
    choice: random.chance(0.2) ? "order" : "random",
    ...(random.chance(0.7) ? { wait: { ref: refOf(context) } } : {}),
  };
}

/** What the nodes do for callbacks. */
function claimOf(context: Context): Command {
  const { random, world } = context;
  const ids = [...world.states.keys(), "заказ"].filter(() => random.chance(0.6));
  const caller = { kind: "demand", for: "caller", prefix: "", max: 1, leaseMs: 1_000, park: true } as const;
  if (random.chance(0.2)) return { ...caller, ref: refOf(context) };
  return random.chance(0.7) ? { kind: "claim", ids, leaseMs: 10_000 } : { kind: "hold", ids, error: "down" };
}

export function demandOf(context: Context): Command {
  const { random } = context;
  if (random.chance(0.25)) return claimOf(context);
  return {
    kind: "demand",
    for: "poll",
    prefix: random.pick(prefixes),
    max: random.pick([1, 1, 2, 5]),
    leaseMs: random.pick([1_000, 10_000, 30_000]),
    park: random.chance(0.6),
    ...(random.chance(0.3) && { among: 2 }),
    ref: refOf(context),
  };
}
