/**
 * PUT and PATCH in the naive model, in the order Cancel, Reopen, Make, Close, Own, own selects, Spawn, Disown, Send.
 */
import type { ErrorCode } from "../../../protocol/errors.ts";
import { cancelledLabel, owedLabel } from "../../../protocol/frozen/names.ts";
import type { MakeSpec, PatchCommand, PutCommand, SpawnSpec, Traits } from "../../../select/command.ts";
import type { EngineResponse } from "../../../select/outcome.ts";
import type { SelectSpec } from "../../../select/types.ts";
import { changeJournal } from "./journals.ts";
import { forgetFailures, hasEnded, resume } from "./ends.ts";
import { endLease } from "./leases.ts";
import { placesOf, releaseNamed } from "./places.ts";
import { freeForRun, goneValue, refer } from "./references.ts";
import { objectTo, settle, storedChoice, type Objections } from "./rules.ts";
import { deliver, explainsRefusal, inheritanceOf, meetsConditions, reopen } from "./starts.ts";
import { accept, canon, putOf, type Verdict } from "./verdict.ts";
import { demand } from "./model-error.ts";
import type { ModelState } from "./records.ts";
import { textOf, type World } from "./world.ts";

function create(world: World, spec: SpawnSpec | PutCommand): ModelState {
  const state: ModelState = {
    id: spec.id,
    selects: [],
    journal: [],
    version: 0,
    attempt: 0,
    attemptsMax: spec.attemptsMax ?? undefined,
    data: textOf(spec.data),
    vars: textOf(spec.vars),
    callback: spec.callback?.uri,
    createdAtMs: world.nowMs,
    updatedAtMs: world.nowMs,
  };
  world.states.set(spec.id, state);
  world.touched.add(state);
  writeTraits(state, spec);
  return state;
}

function writeTraits(state: ModelState, { limit, atEnd, resumeOn, labels }: Traits): void {
  if (labels !== undefined) state.owes = labels?.includes(owedLabel) === true;
  if (labels !== undefined) state.isCancelled = labels?.includes(cancelledLabel) === true;
  if (limit !== undefined) state.limit = limit ?? undefined;
  if (atEnd !== undefined) state.atEnd = atEnd ?? undefined;
  if (resumeOn !== undefined) state.resumeOn = resumeOn ?? undefined;
}

/** @param spawning the IDs that the same request spawns afterwards */
export function registerAll(
  world: World,
  state: ModelState,
  specs: readonly SelectSpec[],
  spawning: readonly string[] = [],
): void {
  for (const spec of specs) {
    const cases = spec.cases.map((one) => settle(one, world.nowMs));
    const select = { id: spec.id, choice: storedChoice(spec), cases };
    state.selects.push(select);
    const gone = spec.cases.map((one) => goneValue(world, state, one, spawning));
    world.register(state, select, gone);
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
  const whole = command.kind === "put";
  const field = (given: Uint8Array | null | undefined, before: string | undefined) =>
    given === undefined && !whole ? before : textOf(given ?? undefined);
  const old = state.data ?? "null";
  const data = field(command.data, state.data);
  state.data = whole || command.nest === undefined ? data : `${data?.slice(0, -1)},"${command.nest}":${old}}`;
  writeTraits(state, command);
  if (!whole && command.force) takeOver(world, state);
  else if (whole || !command.amend) confirmPlaces(world, state);
  state.vars = field(command.vars, state.vars);
  if (whole || command.callback !== undefined) state.callback = command.callback?.uri;
  if (command.attemptsMax !== undefined) state.attemptsMax = command.attemptsMax ?? undefined;
  for (const id of command.cancel ?? []) {
    for (const select of state.selects) if (select.id === id) world.forget(select);
    state.selects = state.selects.filter((select) => select.id !== id);
  }
  if (!whole && command.amend) return amend(world, state, command);
  if (command.hold) return renew(world, state);
  world.disarm(state, "lease");
  state.selects = state.selects.filter((select) => !lock?.delivered.has(select.id));
  state.lastDetails = undefined;
  forgetFailures(world, state);
  delete state.lock;
}

function confirmPlaces(world: World, state: ModelState): void {
  for (const place of placesOf(world, state)) if (place.phase === "delivered") place.phase = undefined;
}

/** All results stay. Only a change of the data, the journal or the callback ends the lease and the delay. */
function amend(world: World, state: ModelState, { data, journal, callback }: PatchCommand): void {
  resume(world, state);
  if (data === undefined && journal === undefined && callback === undefined) return;
  if (state.lock) {
    confirmPlaces(world, state);
    endLease(world, state, true);
  }
  world.disarm(state, "delay");
  delete state.delayedUntilMs;
  state.pendingSince = undefined;
  dismissWaits(world, state);
}

function takeOver(world: World, state: ModelState): void {
  for (const select of state.selects.splice(0)) world.forget(select);
  state.pendingSince = undefined;
  resume(world, state);
  dismissWaits(world, state);
}

function dismissWaits(world: World, { id }: ModelState): void {
  world.dismissed = world.demands.filter(({ kind, match }) => kind === "state" && match === id);
}

/** Extends the lease at a checkpoint, even a repeated one, if that adds a twentieth of its length or more. */
export function renew(world: World, state: ModelState): void {
  demand(state.lock, "a checkpoint under a lock");
  const untilMs = world.nowMs + state.lock.leaseMs;
  if ((untilMs - state.lock.untilMs) * 20 < state.lock.leaseMs) return;
  state.lock.untilMs = untilMs;
  world.disarm(state, "lease");
  world.deadlines.push({ kind: "lease", dueMs: state.lock.untilMs, state });
}

interface Spawned {
  readonly id: string;
  readonly made: boolean;
}

function spawnAll(world: World, parent: ModelState, specs: readonly SpawnSpec[]): readonly Spawned[] {
  return specs.map((spec) => {
    const made = !world.states.has(spec.id);
    const child = made ? create(world, spec) : undefined;
    if (child) for (const id of spec.own ?? []) for (const owner of [child, parent]) world.own(owner, id);
    if (spec.isAwaited) refer(world, parent, spec.id);
    if (child) registerAll(world, child, spec.selects);
    return { id: spec.id, made };
  });
}

/** @param refusal that of the engine */
export function runPut(world: World, command: PutCommand | PatchCommand, refusal: ErrorCode | undefined): Verdict {
  const found = world.states.get(command.id);
  const objections: Objections = new Set(meetsConditions(world, command, found) ? [] : ["version_mismatch"]);
  const start = command.kind === "put" && command.lock === undefined ? command : undefined;
  const old = start?.ifEnded && found && hasEnded(world, found) ? found : undefined;
  if (old?.owes) return { refuse: objections.add("owed") };
  if (start && found && !old) return tell(world, start, { state: found, objections, refusal });
  if (found && isConditionalClose(command)) return closeIf(world, command, { state: found, objections });

  // The other parts of the command find the channels as the replacement and `Reopen` leave them.
  const known = old ? undefined : found;
  const chans = new Map(world.chans);
  const inherits = old && start && inheritanceOf(old, start);
  if (old) world.states.set(old.id, { ...old, inherits, limit: undefined });
  world.dropOwned();
  reopen(world, command);
  for (const code of objectTo(world, command, known)) objections.add(code);
  if (start && refusal && explainsRefusal(world, start, refusal)) objections.add(refusal);
  if (objections.size > 0) {
    if (old) world.states.set(old.id, old);
    world.chans = chans;
    return { refuse: objections };
  }
  if (old) {
    for (const kind of ["retain", "delay"] as const) world.disarm(old, kind);
    dismissWaits(world, old);
  }
  return write(world, command, {
    state: known ?? Object.assign(create(world, command as PutCommand), { inherits }),
    known: known !== undefined,
  });
}

interface Target {
  readonly state: ModelState;
  readonly objections: Objections;
  readonly refusal?: ErrorCode | undefined;
}

/** A PUT without a lock has found a state that stays. Only `Send` counts, unless the first channel of `AtEnd` announces the end. */
function tell(world: World, command: PutCommand, { state, objections, refusal }: Target): Verdict {
  const { kind, id, digest, send, atEnd } = command;
  if (send === undefined) return { refuse: objections.add("lock_error") };
  if (hasEnded(world, state) || (atEnd?.[0] && world.chan(atEnd[0].chan).closed)) objections.add("ended");
  if (refusal && explainsRefusal(world, { kind, id, digest, send, selects: [] }, refusal)) objections.add(refusal);
  if (objections.size > 0) return { refuse: objections };
  deliver(world, state, send);
  return accept((response) => checkResponse(response, command, { state, created: false, spawned: [] }));
}

/** Every other random PATCH has `Add`. */
function isConditionalClose(command: PutCommand | PatchCommand): command is PatchCommand & { add?: never } {
  return command.kind === "patch" && command.if !== undefined && command.add === undefined;
}

function closeIf(world: World, command: PatchCommand, { state, objections }: Target): Verdict {
  const { close = [] } = command;
  if (close.some(({ chan, ifOpen }) => !ifOpen && world.chan(chan).closed)) objections.add("closed");
  if (objections.size > 0) return { refuse: objections };
  for (const { chan, value } of close) world.close(chan, textOf(value));
  return accept((response) => checkResponse(response, command, { state, created: false, spawned: [] }));
}

function write(
  world: World,
  command: PutCommand | PatchCommand,
  { state, known }: { state: ModelState; known: boolean },
): Verdict {
  world.touched.add(state);
  if (known) takeBack(world, state, command);
  const isAmended = command.kind === "patch" && command.amend === true;
  if (!command.hold && !isAmended) state.failed = command.failed === true;
  changeJournal(state, command);
  releaseNamed(world, state, command);
  for (const one of command.make ?? []) make(world, one);
  for (const { chan, value } of command.close ?? []) world.close(chan, textOf(value));
  for (const one of [...(known ? [] : [command]), ...(command.spawn ?? []).filter(({ id }) => !world.states.has(id))])
    for (const id of one.own ?? []) freeForRun(world, id, one.id);
  for (const id of command.own ?? []) world.own(state, id);
  const listed = command.kind === "put" ? command.selects : (command.add ?? []);
  registerAll(
    world,
    state,
    listed.filter((spec) => !state.selects.some((select) => select.id === spec.id)),
    command.spawn?.map(({ id }) => id),
  );
  const spawned = spawnAll(world, state, command.spawn ?? []);
  for (const id of command.disown ?? []) world.disown(state, id);
  if (command.kind === "put" && command.send) deliver(world, state, command.send);
  return accept((response) => {
    checkResponse(response, command, { state, created: !known, spawned });
    if (known && command.lock !== undefined) {
      state.lastPut = { lock: command.lock, digest: command.digest, answer: canon(putOf(response)) };
    }
  });
}

function checkResponse(
  response: EngineResponse,
  command: PutCommand | PatchCommand,
  expected: { readonly state: ModelState; readonly created: boolean; readonly spawned: readonly Spawned[] },
): void {
  const { state, created, spawned } = expected;
  const put = putOf(response);
  demand(put.id === state.id && put.created === created, `response names ${put.id}, created ${put.created}`);
  demand(put.version === state.version, `response version ${put.version}, must be ${state.version}`);
  demand(put.updatedAtMs === state.updatedAtMs && put.createdAtMs === state.createdAtMs, "response times are wrong");
  demand((put.lease !== undefined) === (command.hold === true && !created), "a lease is returned with Hold only");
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
  demand(waits || response.kind === "put", `${response.kind} without wait`);
}
