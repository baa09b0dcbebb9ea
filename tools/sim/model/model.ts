/**
 * The naive model of the select engine: it executes each command on plain arrays, and predicts the response, effects and
 * records.
 *
 * Where the engine may choose, the model takes over its choice and checks that it is allowed. Channels and selects are
 * in world.ts, refusals in rules.ts, PUT and PATCH in puts.ts, leases in leases.ts and grants.ts, limits in places.ts
 * and takes.ts.
 */
import type { Command, Entry } from "../../../select/command.ts";
import type { EngineResponse, Applied } from "../../../select/outcome.ts";
import type { Ref } from "../../../select/types.ts";
import { runClaim, runHold } from "./claims.ts";
import { closeAtEnds, isOver, resumeDue } from "./ends.ts";
import type { Records } from "./checks/invariants.ts";
import { settleTakes } from "./takes.ts";
import { grant, isPending, oldestPending, type GrantSeen } from "./grants.ts";
import { expire, objectToVerb, runVerb, type StateCommand } from "./leases.ts";
import { holdersBefore, runChan, runSelect, withdraw } from "./plain.ts";
import { renew, runPut } from "./puts.ts";
import { accept, canon, memoOf, memoryKey, putOf, refuse, sameHolders, sameResult, type Verdict } from "./verdict.ts";
import { demand } from "./model-error.ts";
import type { ModelDeadline, ModelDemand, ModelSelect, ModelState } from "./records.ts";
import { World } from "./world.ts";

/** What the engine did with the entry. The model takes free choices and tokens from it. */
export interface Seen {
  readonly applied: Applied;
  /** The case that won a select, if any did. */
  readonly winner: (state: ModelState, select: ModelSelect) => number | undefined;
  /** The records of the engine after the entry. */
  readonly records: Records;
  /** The deadlines of the model that belong to the keys of an `expire` command, in the order of the keys. */
  readonly due: readonly ModelDeadline[];
  /** Responses to starts whose time has ended with this entry, and that the engine forgets without an `expire` command. */
  readonly lapsed: readonly string[];
}

export class Model {
  readonly world = new World();
  #seen!: Seen;
  #entry!: Entry;
  /** The entry repeats a request whose response is remembered. */
  #recalled = false;
  /** Tokens of all leases so far: none may be used twice. */
  readonly #tokens = new Set<string>();
  #lastLife = 0;

  /** @throws ModelError when the engine's response or one of its choices is not allowed */
  apply(entry: Entry, seen: Seen): void {
    this.#entry = entry;
    this.#seen = seen;
    this.#recalled = false;
    this.world.begin(entry, seen.winner);
    for (const key of seen.lapsed) this.#forget(key);
    const { outcome } = seen.applied;
    const verdict = this.#repeat(entry.command) ?? this.#run(entry.command);
    if ("refuse" in verdict) {
      const allowed = [...verdict.refuse].join();
      demand(!outcome.ok, `accepted, must be refused with one of ${allowed}`);
      demand(verdict.refuse.has(outcome.code), `refused ${outcome.code} (${outcome.message}), allowed: ${allowed}`);
      return;
    }
    demand(outcome.ok, `refused ${outcome.ok || `${outcome.code} (${outcome.message})`}, must be accepted`);
    this.#settle();
    verdict.expect(outcome.answer);
    if (!this.#recalled) this.#remember(outcome.answer);
  }

  #forget(key: string): void {
    const deadline = this.world.deadlines.find((one) => one.memory === key);
    demand(deadline !== undefined && deadline.dueMs <= this.#now, `${canon(key)} is forgotten before its time`);
    expire(this.world, deadline);
  }

  get #now(): number {
    return this.world.nowMs;
  }

  #repeat(command: Command): Verdict | undefined {
    const { memory, states } = this.world;
    const { outcome } = this.#seen.applied;
    const repeated = (test: (response: EngineResponse) => void) =>
      accept((response) => {
        demand(outcome.ok && outcome.repeated, "a repeated request must say so");
        test(response);
      });
    const key = memoryKey(command);
    if (key !== undefined && memory.has(key)) {
      this.#recalled = true;
      const known = memory.get(key);
      if (known !== undefined) {
        return repeated((response) =>
          demand(memoOf(response) === known, `${key}: ${memoOf(response)}, first was ${known}`),
        );
      }
      const first = this.world.demands.find((one) => one.memory === key)?.otherwise;
      if ("wait" in command && command.wait) this.#join(key, command.wait.ref);
      else if (first === undefined) return refuse("not_ready");
      else
        return repeated((response) =>
          demand(memoOf(response) === first, `${key}: the response to the PUT was ${first}`),
        );
      return repeated((response) => demand(response.kind === "parked", `${key}: must join the first request`));
    }
    if ((command.kind !== "put" && command.kind !== "patch") || command.lock === undefined) return undefined;
    const state = states.get(command.id);
    const last = state?.lastPut;
    if (!last || last.lock !== command.lock || last.digest !== command.digest) return undefined;
    if (state.lock?.token === command.lock && this.#now <= state.lock.untilMs) renew(this.world, state);
    return repeated((response) =>
      demand(canon(putOf(response)) === last.answer, `commit repeated: ${canon(response)}`),
    );
  }

  #join(key: string, ref: Ref): void {
    for (const { anonymous } of this.world.states.values()) if (anonymous?.memory === key) anonymous.holders.push(ref);
    for (const one of this.world.demands) if (one.memory === key) one.holders.push(ref);
  }

  #run(command: Command): Verdict {
    demand(command.kind !== "group", "the model takes one command at a time");
    const { outcome } = this.#seen.applied;
    switch (command.kind) {
      case "configure":
        if ((command.settings.revision ?? Infinity) <= (this.world.settings?.revision ?? 0))
          return refuse("version_mismatch");
        this.world.settings = command.settings;
        return accept();
      case "put":
      case "patch":
        return runPut(this.world, command, outcome.ok ? undefined : outcome.code);
      case "delete":
      case "lock":
      case "unlock":
      case "pause":
      case "resume":
      case "callbackFailed":
        return this.#verb(command);
      case "make":
      case "close":
      case "drop":
        return runChan(this.world, command, outcome.ok);
      case "select":
        return runSelect(this.world, command);
      case "beginHold":
      case "endHold":
      case "demand":
      case "convert":
        return accept();
      case "claim":
        return runClaim(this.world, command, (id) => this.#token(id));
      case "hold":
        return runHold(this.world, command);
      case "withdraw":
        return this.#withdraw(command.refs, command.waited);
      case "forget":
        return this.#withdraw(holdersBefore(this.world, command));
      case "expire":
        for (const one of this.#seen.due) expire(this.world, one);
        return accept();
    }
  }

  #withdraw(refs: readonly Ref[], waited = false): Verdict {
    const told = refs.map((ref) => withdraw(this.world, ref, waited)).filter((holders) => holders.length > 0);
    const seen = this.#seen.applied.effects.flatMap((effect) => (effect.kind === "withdrawn" ? [effect.holders] : []));
    demand(canon(seen) === canon(told), `told of the end of their wait: ${canon(seen)}, must be ${canon(told)}`);
    return accept();
  }

  #verb(command: StateCommand): Verdict {
    const state = this.world.states.get(command.id);
    const objections = objectToVerb(this.world, command, state);
    if (objections.size > 0 || !state) return { refuse: objections };
    runVerb(this.world, command, state, () => this.#token(state.id));
    const byHand = command.kind === "lock" && command.lock === undefined;
    return accept((response) => {
      demand((response.kind === "handOuts") === byHand, `${command.kind} responded with ${response.kind}`);
      if (response.kind === "state") {
        demand(response.version === state.version, `response version ${response.version}, must be ${state.version}`);
      }
      if (response.kind === "lease") {
        const { lock } = state;
        demand(response.token === lock?.token && response.untilMs === lock.untilMs, "another lease than the one held");
      }
    });
  }

  #token(id: string): string {
    const token = this.#seen.records.states.get(id)?.lock?.token;
    demand(token !== undefined, `${id} has no lease after the entry`);
    demand(!this.#tokens.has(token), `${id}: the token ${token} was given before`);
    this.#tokens.add(token);
    return token;
  }

  /** Ends the entry: delivers what became pending, and raises the version of what changed. */
  #settle(): void {
    const { world } = this;
    this.#learnLives();
    closeAtEnds(world);
    settleTakes(world, this.#seen.records, this.#seen.applied.effects);
    resumeDue(world);
    for (const state of world.states.values()) {
      if (!isPending(state)) state.pendingSince = undefined;
      else state.pendingSince ??= world.index;
    }
    grant(world, this.#grants(), (id) => this.#token(id));
    this.#checkResponded();
    for (const state of world.touched) {
      if (!world.states.has(state.id) || state.anonymous) continue;
      state.version += 1;
      state.updatedAtMs = this.#now;
    }
    for (const state of world.states.values()) {
      if (!isPending(state)) state.pendingSince = undefined;
      state.before = { isOver: isOver(world, state), delivered: state.lock?.delivered };
      this.#retain(state);
    }
  }

  /** A state keeps its life, and a later life has a higher number. */
  #learnLives(): void {
    const last = this.#lastLife;
    for (const state of this.world.states.values()) {
      const life = this.#seen.records.states.get(state.id)?.life;
      if (life === state.life) continue;
      demand(state.life === undefined && life !== undefined && life > last, `${state.id} has the life ${life}`);
      state.life = life;
      this.#lastLife = Math.max(this.#lastLife, life);
    }
  }

  #retain(state: ModelState): void {
    const { world } = this;
    const busy = state.lock !== undefined || state.paused !== undefined || state.anonymous !== undefined;
    if (busy || state.limit || state.owes || state.selects.length > 0) {
      world.disarm(state, "retain");
      state.retainUntilMs = undefined;
    } else if (state.retainUntilMs === undefined) {
      state.retainUntilMs = this.#now + (world.settings?.retentionMs ?? 0);
      world.deadlines.push({ kind: "retain", dueMs: state.retainUntilMs, state });
    }
  }

  /** The deliveries of this entry, each with its demand. The command's own demand is registered here. */
  #grants(): readonly GrantSeen[] {
    const { world } = this;
    const { effects, outcome } = this.#seen.applied;
    const found: GrantSeen[] = [];
    const own = this.#recalled ? undefined : this.#ownDemand(this.#entry.command);
    const response = outcome.ok ? outcome.answer : undefined;
    if (own && response?.kind === "handOuts" && response.handOuts.length > 0) {
      found.push({ to: own, deliveries: response.handOuts });
    }
    if (own && own.kind !== "state") this.#checkOldest(own, response);
    const granted = effects.some(
      (effect) => effect.kind === "granted" && sameHolders(effect.demand.holders, own?.holders),
    );
    if (own && (response?.kind !== "handOuts" || response.handOuts.length > 0)) {
      if (response?.kind === "parked" || response?.kind === "handOuts" || granted) world.demands.push(own);
    }
    for (const effect of effects) {
      if (effect.kind !== "granted") continue;
      const to = world.demands.find((one) => sameHolders(one.holders, effect.demand.holders));
      demand(to, `a grant to a demand that nobody made: ${canon(effect.demand.holders)}`);
      if (effect.deliveries.length > 0) found.push({ to, deliveries: effect.deliveries });
      else this.#endUnserved(to);
      const waits = to.memory !== undefined && world.memory.has(to.memory) && world.memory.get(to.memory) === undefined;
      if (to.memory !== undefined && waits) world.memory.set(to.memory, canon(effect.deliveries));
    }
    const gone = world.demands.filter((one) => this.#isInVain(one));
    demand(gone.length === 0, "a request waits for a state that was removed or changed by force");
    return found;
  }

  #isInVain(one: ModelDemand): boolean {
    return one.kind === "state" && (!this.world.states.has(one.match) || this.world.dismissed.includes(one));
  }

  /** The request gets no state. The earlier response to its PUT remains valid. */
  #endUnserved(one: ModelDemand): void {
    const { world } = this;
    demand(this.#isInVain(one), "a grant of nothing");
    world.demands = world.demands.filter((other) => other !== one);
    if (one.memory !== undefined && world.memory.has(one.memory)) world.memory.set(one.memory, one.otherwise);
  }

  #checkOldest(own: ModelDemand, response: EngineResponse | undefined): void {
    const { command } = this.#entry;
    const among = command.kind === "demand" ? command.among : undefined;
    const due = oldestPending(this.world, own, among).map((state) => state.pendingSince);
    const direct = response?.kind === "handOuts" ? response.handOuts : [];
    const later = this.#seen.applied.effects.flatMap((effect) =>
      effect.kind === "granted" && sameHolders(effect.demand.holders, own.holders) ? effect.deliveries : [],
    );
    const got = [...direct, ...later].map(({ state }) => this.world.states.get(state.id)?.pendingSince);
    demand(canon(got) === canon(due), `handed ${canon(got)}, the oldest pending are of entries ${canon(due)}`);
    const parks = command.kind === "demand" && command.park && due.length === 0;
    demand((response?.kind === "parked") === parks, `a demand responded with ${response?.kind}`);
  }

  #ownDemand(command: Command): ModelDemand | undefined {
    const { outcome } = this.#seen.applied;
    if (!outcome.ok) return undefined;
    if (command.kind === "demand") {
      const { prefix: match, max: slots, leaseMs, ref } = command;
      return { kind: command.for, match, slots, leaseMs, holders: [ref] };
    }
    if (command.kind !== "put" && command.kind !== "patch") return undefined;
    if (!command.wait || this.world.states.get(command.id)?.callback !== undefined) return undefined;
    const memory = memoryKey(command);
    return {
      kind: "state",
      match: command.id,
      slots: 1,
      leaseMs: command.wait.leaseMs,
      holders: [command.wait.ref],
      ...(memory === undefined ? {} : { memory }),
      ...(outcome.answer.kind === "parked" ? { otherwise: canon(outcome.answer.put) } : {}),
    };
  }

  #checkResponded(): void {
    const seen = this.#seen.applied.effects.flatMap((effect) => (effect.kind === "answered" ? [effect] : []));
    demand(seen.length === this.world.completed.length, `${seen.length} plain requests completed`);
    for (const { state, result } of this.world.completed) {
      const effect = seen.find((one) => canon(one.holders) === canon(state.anonymous?.holders));
      demand(effect && sameResult(result, effect.result), `${state.id}: did not get its result`);
      const memory = state.anonymous?.memory;
      if (memory !== undefined) this.#keep(memory, canon({ kind: "result", result: effect.result }));
    }
  }

  #remember(response: EngineResponse): void {
    const key = memoryKey(this.#entry.command);
    if (key === undefined) return;
    if (response.kind !== "parked") this.#keep(key, memoOf(response));
    else if (response.put) this.#keep(key, undefined);
    else this.world.memory.set(key, undefined);
  }

  #keep(key: string, memo: string | undefined): void {
    const { memory, deadlines, settings } = this.world;
    memory.set(key, memo);
    deadlines.push({ kind: "request", dueMs: this.#now + (settings?.requestMemoryMs ?? 0), memory: key });
  }
}
