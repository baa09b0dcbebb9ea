/**
 * Sessions against the real engine, while requests and responses are lost, late and repeated, and workers stop or crash.
 */
import { expect, test } from "vitest";
import { seedsFrom } from "../../seeds.ts";
import { deliveryChunks, putResponseOut } from "../../../api/wire/responses.ts";
import type { StateOut } from "../../../protocol/http/responses.ts";
import { WorkerHistory } from "../../../sdk/session/worker-history.ts";
import { Session } from "../../../sdk/session/session.ts";
import type { Call, Effect, Event, Outcome, RunEffect, RunEvent } from "../../../sdk/session/types.ts";
import { returnedIn } from "../../../runs/format/run.ts";
import { SlctError } from "../../../sdk/values/errors.ts";
import type { Command } from "../../../select/command.ts";
import { dataOf } from "../../../select/states/data.ts";
import { dueOf, keys } from "../../../select/keys.ts";
import { Machine } from "../../../select/machine.ts";
import type { EngineResponse } from "../../../select/outcome.ts";
import type { PutResponse, SelectSpec, State } from "../../../select/types.ts";
import { newestVersion } from "../../../protocol/frozen/versions.ts";
import { MapView } from "../../../select/view.ts";
import { Sorted } from "../../../src/testing/sorted.ts";
import { Random } from "../../../tools/random.ts";
import { settings } from "./settings.ts";

const ids = ["a", "b", "c", "d", "e", "f"].map((key) => `job/${key}`);
const stepsOfRun = 8;
const concurrency = 2;
const stormMs = 120_000;

/** Time, chance, and the service. `Data` of a run is the number of its finished steps. */
class World {
  nowMs = 0;
  readonly random: Random;
  /** `Data` of each run, as stored. */
  readonly finished = new Map<string, number>();
  readonly seen = new Set<string>();
  readonly #view = new MapView();
  readonly #machine = new Machine(this.#view);
  readonly #timers = new Sorted<{ atMs: number; run: () => void }>((a, b) => a.atMs < b.atMs);
  #index = 0;

  constructor(seed: number) {
    this.random = new Random(seed);
    const times = { retentionMs: 1e9, requestMemoryMs: 1e9, callbackLeaseMs: 1000 };
    const limits = { attemptsMax: 1000, selectsMax: 8, version: newestVersion };
    this.apply({ kind: "configure", seed: this.random.bytes(16), settings: { ...times, ...limits } });
    for (const id of ids) this.apply({ kind: "put", id, digest: id, data: Buffer.from("0"), selects: [timer(0, 0)] });
  }

  /** Nothing goes wrong after the storm. */
  chance(probability: number): boolean {
    return this.nowMs < stormMs && this.random.chance(probability);
  }

  after(ms: number, run: () => void): void {
    if (ms < Infinity) this.#timers.add({ atMs: this.nowMs + ms, run });
  }

  runUntil(endMs: number, isDone: () => boolean): void {
    for (let next; !isDone() && (next = this.#timers.takeFirst()) && next.atMs < endMs; next.run())
      this.nowMs = next.atMs;
  }

  state(id: string): State {
    return this.#view.get(keys.state(id)) as State;
  }

  /** @throws SlctError */
  apply(command: Command): EngineResponse {
    const { outcome, effects } = this.#machine.apply({ index: ++this.#index, nowMs: this.nowMs, command });
    for (const one of effects)
      if (one.kind === "armed")
        this.after(Math.max(0, dueOf(one.key) - this.nowMs) + 1, () => this.apply({ kind: "expire", keys: [one.key] }));
    if (!outcome.ok) throw new SlctError(outcome.code, outcome.message, { status: 409 });
    return outcome.answer;
  }

  /** A wait is over at once, which a service may do. */
  serve(call: Call, worker: string, requestId: string): unknown {
    const take = (prefix: string, max: number, leaseMs: number) => {
      const ref = { node: "n", epoch: 1, seq: this.#index };
      return statesOf(this.apply({ kind: "demand", for: "poll", prefix, max, leaseMs, park: false, worker, ref }));
    };
    const forMs = settings.leaseMs;
    switch (call.kind) {
      case "poll":
        return take("job/", call.max, call.leaseMs);
      case "store": {
        const { id, lock, keepsLease: hold, patch, once } = call;
        const done = patch.Data as number;
        const add = hold || done === stepsOfRun ? [] : [timer(done, (done % 2) * 3000)];
        const own = {
          data: Buffer.from(String(done)),
          digest: `#${call.serial}`,
          ...(once.by === "key" && { requestId: `${worker} ${once.key}` }),
          ...(once.by === "version" && { ifVersion: once.version }),
        };
        const response = putResponseOut(this.apply({ kind: "patch", id, lock, hold, add, ...own }) as PutResponse);
        this.finished.set(id, Math.max(done, this.finished.get(id) ?? 0));
        const stored = Number(Buffer.from(dataOf(this.#view, this.state(id)) ?? []).toString());
        expect(stored, "a late copy has taken effect").toBe(this.finished.get(id));
        return (call.waitMs ? take(id, 1, forMs)[0] : undefined) ?? response;
      }
      case "extend":
        return this.apply({ kind: "lock", id: call.id, lock: call.lock, forMs });
      case "lock":
        return statesOf(this.apply({ kind: "lock", id: call.id, forMs, worker, requestId }))[0];
      case "release":
        return this.apply({ kind: "unlock", id: call.id, lock: call.lock, delayMs: call.delayMs, requestId });
      case "leases": {
        const own = ids.filter((id) => this.state(id).lock?.worker === worker);
        return { Leases: own.map((ID) => ({ ID, Lock: this.state(ID).lock?.token })), Cursor: null };
      }
      case "watch":
        return { Results: [], Version: this.state(call.id).version };
      case "pause":
      case "probe":
        return {};
    }
  }
}

function timer(done: number, afterMs: number): SelectSpec {
  return {
    id: `t${done}`,
    choice: "order",
    cases: [afterMs ? { op: "time", form: { kind: "after", afterMs } } : { op: "default" }],
  };
}

function statesOf(response: EngineResponse): StateOut[] {
  const texts = response.kind === "handOuts" ? response.handOuts.map((one) => deliveryChunks(one)) : [];
  return texts.map((chunks) => JSON.parse(chunks.map((one) => Buffer.from(one).toString()).join("")) as StateOut);
}

/** The code of a run. */
interface Code {
  readonly id: string;
  readonly lock: string | undefined;
  readonly attempt: number | undefined;
  done: number;
  isCommitted: boolean;
  /** A step has begun, and the service knows nothing of it. */
  isUnrecorded: boolean;
  isOver: boolean;
}

/** A session with a driver that checks the invariants. */
class Worker {
  isDead = false;
  hasStopped = false;
  readonly codes = new Map<number, Code>();
  readonly #world: World;
  readonly #name: string;
  readonly #session = new Session({ ...settings, concurrency }, new WorkerHistory());
  readonly #open = new Map<number, Call>();
  #timer = 0;

  constructor(world: World, name: string) {
    this.#world = world;
    this.#name = name;
    this.step({ kind: "start" });
  }

  step(event: Event): void {
    if (this.isDead) return;
    this.#session.step(event, this.#world.nowMs);
    for (const effect of this.#session.takeReady()) this.#perform(effect);
  }

  #perform(effect: Effect): void {
    if (effect.kind === "request") this.#request(effect.request, effect.call);
    else if (effect.kind === "cancel") this.#open.delete(effect.request);
    else if (effect.kind === "run") this.#run(effect.delivery, effect.effect);
    else if (effect.kind === "report") this.#world.seen.add("how" in effect.report ? effect.report.how : "report");
    else if (effect.kind === "stopped") this.hasStopped = true;
    else {
      const own = ++this.#timer;
      this.#world.after(effect.afterMs, () => own === this.#timer && this.step({ kind: "time" }));
    }
  }

  #request(request: number, call: Call): void {
    const world = this.#world;
    world.seen.add(call.kind);
    if (call.kind === "store" || call.kind === "release") {
      const isSame = (other: Call) => other.kind === "store" && other.lock === call.lock;
      if (call.kind === "store") expect([...this.#open.values()].filter(isSame), "one store in flight").toEqual([]);
      const code = [...this.codes.values()].find(({ lock }) => lock === call.lock);
      if (call.kind === "release")
        expect(code?.isUnrecorded === true && code.attempt === 1, "released without a trace").toBe(false);
    }
    this.#open.set(request, call);
    const delay = () => (world.chance(0.04) ? world.random.integer(1000, 35_000) : world.random.integer(1, 20));
    const respond = (outcome: Outcome) => {
      if (!this.#open.delete(request)) return;
      const isNote = call.kind === "extend" && returnedIn(call.details)?.lostAttempts;
      for (const code of this.codes.values())
        if ("response" in outcome && (call.kind === "store" || isNote) && code.id === call.id)
          code.isUnrecorded = false;
      this.step({ kind: "responded", request, outcome });
    };
    const giveUp = () => respond({ error: new SlctError("unreachable", "no response") });
    const attempt = () => {
      if (world.chance(0.03)) return;
      const outcome = outcomeOf(() => world.serve(call, this.#name, `${this.#name} r${request}`));
      // A proxy may deliver a copy much later.
      if (call.kind === "store" && !call.waitMs && world.chance(0.3))
        world.after(world.random.integer(1, 10_000), () => outcomeOf(() => world.serve(call, this.#name, "")));
      const isIdle =
        call.kind === "watch" || (call.kind === "poll" && "response" in outcome && !String(outcome.response));
      if (!world.chance(0.06)) return world.after(delay() + (isIdle ? 500 : 0), () => respond(outcome));
      this.step({ kind: "unanswered", request });
      world.after(delay(), () => this.#open.has(request) && attempt());
    };
    world.after(delay(), attempt);
    world.after(call.timeoutMs ?? 30_000, giveUp);
  }

  #run(delivery: number, effect: RunEffect): void {
    const world = this.#world;
    if (effect.kind === "open") {
      const { ID: id, Lock: lock, Attempt: attempt, Data } = effect.state;
      this.codes.set(delivery, {
        id,
        lock,
        attempt,
        done: Data as number,
        isCommitted: false,
        isUnrecorded: false,
        isOver: false,
      });
      const working = [...this.codes.values()].filter(({ isCommitted, isOver }) => !isCommitted && !isOver);
      expect(working.length, "slots").toBeLessThanOrEqual(concurrency);
    }
    const code = this.codes.get(delivery);
    if (effect.kind === "forget") this.codes.delete(delivery);
    if (code === undefined || effect.kind === "forget" || effect.kind === "results") return;
    const later = (ms: number, event: () => RunEvent) =>
      world.after(ms, () => code.isOver || this.step({ kind: "run", delivery, event: event() }));
    const threw = (error: unknown) => (): RunEvent => {
      code.isOver = true;
      return { kind: "threw", error, rescue: code.isUnrecorded ? { Data: code.done } : undefined };
    };
    if ("error" in effect) return later(0, threw(effect.error));
    if (effect.kind === "stored" && code.isCommitted) return later(0, () => ((code.isOver = true), { kind: "closed" }));
    if (effect.kind === "open" && code.done === stepsOfRun)
      return later(
        0,
        () => ((code.isCommitted = true), { kind: "store", patch: { Data: code.done }, keepsLease: false }),
      );
    if (effect.kind !== "startSteps") return later(0, () => ({ kind: "due", steps: [{ op: "1", name: "step" }] }));
    const { lock } = world.state(code.id);
    expect([lock?.worker, (lock?.untilMs ?? 0) >= world.nowMs], "a step under a lease").toEqual([this.#name, true]);
    expect(code.done, "a finished step runs again").toBe(world.finished.get(code.id) ?? 0);
    code.isUnrecorded = true;
    const tookMs = world.chance(0.3) ? world.random.integer(1000, 15_000) : 5;
    if (world.chance(0.05)) return later(tookMs, threw(new Error("passing")));
    later(tookMs / 2, () => ({ kind: "heartbeat", op: "1", details: 1 }));
    later(tookMs, () => ({ kind: "stepEnded", op: "1" }));
    later(tookMs + 1, () => {
      code.isCommitted = ++code.done === stepsOfRun || world.random.chance(0.5);
      return {
        kind: "store",
        patch: { Data: code.done },
        keepsLease: !code.isCommitted,
        ...(code.done === stepsOfRun && { next: "never" }),
      };
    });
  }
}

function outcomeOf(serve: () => unknown): Outcome {
  try {
    return { response: serve() };
  } catch (error) {
    if (!(error instanceof SlctError)) throw error;
    return { error };
  }
}

function storm(seed: number): World {
  const world = new World(seed);
  const workers = [new Worker(world, "w0"), new Worker(world, "w1")];
  const isAlive = (worker: Worker) => !worker.isDead && !stopping.has(worker);
  const stopping = new Set<Worker>();
  const stop = (worker: Worker) => (stopping.add(worker), worker.step({ kind: "stop" }));
  for (let n = 0; n < 5; n++)
    world.after(world.random.below(stormMs), () => {
      const worker = world.random.pick(workers.filter(isAlive));
      if (world.chance(0.5)) stop(worker);
      else worker.isDead = true;
      workers.push(new Worker(world, `w${workers.length}`));
    });
  const isDone = () => world.nowMs > stormMs && ids.every((id) => world.state(id).status === "done");
  world.runUntil(stormMs + 300_000, isDone);
  expect(ids.map((id) => [world.state(id).status, world.finished.get(id)])).toEqual(
    ids.map(() => ["done", stepsOfRun]),
  );
  workers.filter(isAlive).forEach(stop);
  // The grace, and a rescue, a release and a list of leases.
  world.runUntil(world.nowMs + settings.graceMs + 6000, () => false);
  for (const { hasStopped, codes } of stopping) expect([hasStopped, codes.size], "stopped").toEqual([true, 0]);
  return world;
}

test("the invariants hold, and every run ends", () => {
  const seen = new Set<string>();
  for (const seed of seedsFrom(1, 25)) {
    try {
      for (const what of storm(seed).seen) seen.add(what);
    } catch (cause) {
      throw new Error(`seed ${seed}`, { cause });
    }
  }
  expect([...seen]).toEqual(
    expect.arrayContaining(["extend", "lock", "release", "leases", "watch", "lost", "returned"]),
  );
});
