/**
 * PUT and PATCH in the naive model, in the order Cancel, Make, Close, Own, own selects, Spawn, Disown.
 */
import type { MakeSpec, PatchCommand, PutCommand, SpawnSpec } from "../../../select/command.js";
import type { Answer } from "../../../select/outcome.js";
import type { SelectSpec } from "../../../select/types.js";
import { changeJournal } from "./journals.js";
import { objectTo, settle } from "./rules.js";
import { accept, canon, putOf, refuse, type Verdict } from "./verdict.js";
import { demand } from "./model-error.js";
import type { ModelState } from "./records.js";
import { textOf, type World } from "./world.js";

function create(world: World, spec: SpawnSpec | PutCommand): ModelState {
  const state: ModelState = {
    id: spec.id,
    selects: [],
    journal: [],
    version: 0,
    attempt: 0,
    attemptsMax: world.version > 1 ? (spec.attemptsMax ?? undefined) : undefined,
    data: textOf(spec.data),
    vars: textOf(spec.vars),
    callback: spec.callback?.uri,
    createdAtMs: world.nowMs,
    updatedAtMs: world.nowMs,
  };
  world.states.set(spec.id, state);
  world.touched.add(state);
  return state;
}

export function registerAll(world: World, state: ModelState, specs: readonly SelectSpec[]): void {
  for (const spec of specs) {
    const cases = spec.cases.map((one) => settle(one, world.nowMs));
    const select = { id: spec.id, choice: spec.choice, cases };
    state.selects.push(select);
    world.register(state, select);
  }
}

export function make(world: World, { chan, buffer }: MakeSpec): boolean {
  const isNew = !world.chan(chan).explicit;
  if (isNew) world.make(chan, buffer);
  return isNew;
}

/** The part of a PUT or PATCH that ends or extends the lease. */
function takeBack(world: World, state: ModelState, command: PutCommand | PatchCommand): void {
  const { lock } = state;
  demand(lock, "put back under a lock");
  const whole = command.kind === "put";
  const field = (given: Uint8Array | null | undefined, before: string | undefined) =>
    given === undefined && !whole ? before : textOf(given ?? undefined);
  state.data = field(command.data, state.data);
  state.vars = field(command.vars, state.vars);
  if (whole || command.callback !== undefined) state.callback = command.callback?.uri;
  if (world.version > 1 && command.attemptsMax !== undefined) state.attemptsMax = command.attemptsMax ?? undefined;
  for (const id of command.cancel ?? []) {
    for (const select of state.selects) if (select.id === id) world.forget(select);
    state.selects = state.selects.filter((select) => select.id !== id);
  }
  if (command.hold) return renew(world, state);
  world.disarm(state, "lease");
  state.selects = state.selects.filter((select) => !lock.delivered.has(select.id));
  state.attempt = 0;
  state.lastDetails = undefined;
  state.lastError = undefined;
  state.lastErrorAtMs = undefined;
  state.failingSinceMs = undefined;
  delete state.lock;
}

/** Extends the lease at a checkpoint, even a repeated one, but never shortens it. */
export function renew(world: World, state: ModelState): void {
  demand(state.lock, "a checkpoint under a lock");
  state.lock.untilMs = Math.max(state.lock.untilMs, world.nowMs + state.lock.leaseMs);
  world.disarm(state, "lease");
  world.deadlines.push({ kind: "lease", dueMs: state.lock.untilMs, state });
}

interface Spawned {
  readonly id: string;
  readonly made: boolean;
}

function ownedBy({ version }: World, { own = [] }: { readonly own?: readonly string[] }): readonly string[] {
  return version > 1 ? own : [];
}

function spawnAll(world: World, parent: ModelState, specs: readonly SpawnSpec[]): readonly Spawned[] {
  return specs.map((spec) => {
    const made = !world.states.has(spec.id);
    if (made) {
      const child = create(world, spec);
      for (const id of ownedBy(world, spec)) for (const owner of [child, parent]) world.own(owner, id);
      registerAll(world, child, spec.selects);
    }
    return { id: spec.id, made };
  });
}

export function runPut(world: World, command: PutCommand | PatchCommand): Verdict {
  const known = world.states.get(command.id);
  if (command.kind === "put" && command.lock === undefined && known) {
    return refuse("lock_error", ...objectTo(world, command, known));
  }
  const objections = objectTo(world, command, known);
  if (objections.size > 0) return { refuse: objections };
  const state = known ?? create(world, command as PutCommand);
  world.touched.add(state);
  if (known) takeBack(world, state, command);
  if (!command.hold) state.failed = world.version > 1 && command.failed === true;
  changeJournal(world, state, command);
  for (const one of command.make ?? []) make(world, one);
  for (const { chan, value } of command.close ?? []) world.close(chan, textOf(value));
  for (const one of [...(known ? [] : [command]), ...(command.spawn ?? []).filter(({ id }) => !world.states.has(id))])
    for (const id of ownedBy(world, one)) world.free(id, one.id);
  for (const id of ownedBy(world, command)) world.own(state, id);
  const listed = command.kind === "put" ? command.selects : (command.add ?? []);
  registerAll(
    world,
    state,
    listed.filter((spec) => !state.selects.some((select) => select.id === spec.id)),
  );
  const spawned = spawnAll(world, state, command.spawn ?? []);
  if (world.version > 1) for (const id of command.disown ?? []) world.disown(state, id);
  return accept((answer) => {
    checkAnswer(answer, command, { state, created: !known, spawned });
    if (known && command.lock !== undefined) {
      state.lastPut = { lock: command.lock, digest: command.digest, answer: canon(putOf(answer)) };
    }
  });
}

function checkAnswer(
  answer: Answer,
  command: PutCommand | PatchCommand,
  expected: { readonly state: ModelState; readonly created: boolean; readonly spawned: readonly Spawned[] },
): void {
  const { state, created, spawned } = expected;
  const put = putOf(answer);
  demand(put.id === state.id && put.created === created, `answer names ${put.id}, created ${put.created}`);
  demand(put.version === state.version, `answer version ${put.version}, must be ${state.version}`);
  demand(put.updatedAtMs === state.updatedAtMs && put.createdAtMs === state.createdAtMs, "answer times are wrong");
  demand((put.lease !== undefined) === (command.hold === true && !created), "a lease is answered with Hold only");
  demand(
    !put.lease || (put.lease.token === state.lock?.token && put.lease.untilMs === state.lock.untilMs),
    "held lease",
  );
  demand((put.spawned?.length ?? 0) === spawned.length, "one report per spawned state");
  for (const [at, one] of spawned.entries()) {
    const report = put.spawned?.[at];
    demand(report && report.id === one.id && "code" in report !== one.made, `wrong report about ${one.id}`);
  }
  const waits = command.wait && state.callback === undefined;
  demand(waits || answer.kind === "put", `${answer.kind} without wait`);
}
