/**
 * Random starts, deliveries, releases and pauses of runs of three types, at limits of their definitions. The test plays the workers.
 * The session checks all records after each entry. `OFFER_SEEDS` sets how many seeds run.
 */
import { expect, test } from "vitest";
import { seedsFrom } from "../seeds.ts";
import { poolId } from "../../select/limits/types.ts";
import type { State } from "../../select/types.ts";
import { Random } from "../../tools/random.ts";
import { Session } from "./session.ts";

const seeds = seedsFrom(1, Number(process.env["OFFER_SEEDS"] ?? 4));
const types = ["a", "b", "c"];
const counts = { model: 2, one: 1 };
const mixes = ["shared:model~2", "shared:one~1", "shared:model~2,shared:one~1", "shared:model*2~2"];
mixes.push("shared:one!replace~1", "shared:model!drop~2");
const openMax = 14;

class Trial {
  readonly session = new Session();
  readonly story: string[] = [];
  /** The take of each run that has not begun. */
  readonly waiting = new Map<string, string>();
  readonly begun = new Set<string>();
  readonly #locks = new Map<string, string>();
  readonly #random: Random;
  #count = 0;

  constructor(seed: number) {
    this.#random = new Random(seed);
    this.run("configure retention=1s attempts=1000");
  }

  run(line: string): string {
    this.story.push(line);
    const output = this.session.run(line);
    for (const [, id = "", lock = ""] of output.matchAll(/^handed (\S+) (\S+)/gm)) this.#locks.set(id, lock);
    const places = [...this.session.records().states.values()].flatMap(({ places = [] }) => places);
    for (const [name, count] of Object.entries(counts)) {
      const held = places.filter((place) => poolId(place).includes(name));
      expect(held.reduce((sum, { weight = 1 }) => sum + weight, 0)).toBeLessThanOrEqual(count);
    }
    return output;
  }

  step(): void {
    const random = this.#random;
    const some = random.any([...this.waiting.keys()]);
    const held = random.any(this.#held());
    const draw = random.below(100);
    if (draw < 22 && this.waiting.size < openMax) this.#start();
    else if (draw < 42) this.run(`poll prefix=${random.pick(types)}/ max=${random.integer(1, 3)}`);
    else if (draw < 62 && held) this.#admit(held);
    else if (draw < 70 && held)
      this.run(`unlock ${held.id} lock=${this.#locks.get(held.id)} delay=${random.pick(["0s", "1s", "20s"])}`);
    else if (draw < 80) this.end(random.any([...this.begun]));
    else if (draw < 82) this.end(some);
    else if (draw < 88 && some) this.run(`${random.pick(["pause", "resume", "resume"])} ${some}`);
    else this.run(`advance ${random.pick(["1s", "6s", "40s"])}`);
    if (random.chance(0.1)) this.session.restart();
  }

  /** The workers of one type begin and end all that they get, until nothing more comes. */
  serve(type: string): void {
    for (let idle = 0; idle < 3;) {
      this.run(`poll prefix=${type}/ max=3`);
      const held = this.#held().filter(({ id }) => id.startsWith(type));
      for (const state of held) this.#admit(state);
      for (const id of this.begun) this.end(id);
      idle = held.length > 0 ? 0 : idle + 1;
      this.run(held.length > 0 ? "tick" : "advance 11m");
      expect(this.story.length, "the workers never come to rest").toBeLessThan(5000);
    }
  }

  end(id: string | undefined): void {
    if (id === undefined) return;
    this.run(`delete ${id} force`);
    this.waiting.delete(id);
    this.begun.delete(id);
  }

  /** A run whose worker has lost its lease may have begun, so it keeps its places. */
  endLost(): void {
    this.run("advance 1m");
    for (const id of this.waiting.keys()) if (this.session.state(id)?.offer?.phase === "delivered") this.end(id);
  }

  #held(): State[] {
    return [...this.waiting.keys()].flatMap((id) => this.session.state(id) ?? []).filter(({ lock }) => lock);
  }

  #start(): void {
    const random = this.#random;
    const id = `${random.pick(types)}/${++this.#count}`;
    const take = `take ${random.pick(mixes)} revocable evict=${id}/cancel`;
    this.waiting.set(id, take);
    this.run(`put ${id}${random.chance(0.3) ? ` priority=${random.integer(-1, 2)}` : ""}  ${take}`);
  }

  #admit({ id, places, selects }: State): void {
    const lock = this.#locks.get(id);
    if (selects[0]?.result?.ok === false) return this.end(id);
    if (places === undefined) return void this.run(`patch ${id} lock=${lock}  ${this.waiting.get(id)}`);
    this.run(`patch ${id} lock=${lock}  recv nil`);
    this.waiting.delete(id);
    this.begun.add(id);
  }
}

test.for(seeds)("seed %i keeps the limits, and no type without workers holds up another", (seed, { onTestFailed }) => {
  const trial = new Trial(seed);
  onTestFailed(() => console.log(trial.story.join("\n")));
  for (let step = 0; step < 200; step++) trial.step();

  trial.endLost();
  for (const id of trial.waiting.keys()) trial.run(`resume ${id}`);
  for (const type of types) {
    trial.serve(type);
    expect([...trial.waiting.keys()].filter((id) => id.startsWith(type))).toEqual([]);
  }
  trial.run("advance 1d");
  expect(trial.session.records().rows.size + trial.session.records().pools.size).toBe(0);
});
