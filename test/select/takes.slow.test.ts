/**
 * Random takes, ends, pauses and changes of limits, judged by what a client sees. The session checks all records after each entry.
 * `TAKE_SEEDS` sets how many seeds run.
 */
import { expect, test } from "vitest";
import { seedsFrom } from "../seeds.ts";
import { dueOf } from "../../select/keys.ts";
import { poolId } from "../../select/limits/types.ts";
import type { Bound, Need, State, Take } from "../../select/types.ts";
import { Random } from "../../tools/random.ts";
import { fromRaw } from "./print.ts";
import { Session } from "./session.ts";

const seeds = seedsFrom(1, Number(process.env["TAKE_SEEDS"] ?? 4));
const limits = { slots: "3", tenant: "2", latest: "1", rate: "4/1s", tenantRate: "2/2s" };
const mixes = [["slots"], ["tenant"], ["latest"], ["rate"], ["slots", "tenant"], ["rate", "tenant", "slots"]];
mixes.push(["tenantRate", "slots"], ["latest", "rate"], ["latest", "tenant"]);
const openMax = 25;

const weightOf = ({ weight = 1 }: Pick<Need, "weight">) => weight;
const takeOf = (state: State | undefined) => state?.selects[0]?.cases[0] as Take | undefined;
const resultOf = (state: State | undefined) => state?.selects[0]?.result;

class Trial {
  readonly session = new Session();
  /** It gets the same entries, and often rebuilds its index. */
  readonly twin = new Session({ checked: false });
  readonly story: string[] = [];
  /** The states that have a take, with or without its result. */
  open: readonly State[] = [];
  /** The exact times of the starts that the test has reported. */
  readonly #starts: { pool: string; atMs: number; weight: number }[] = [];
  readonly #random: Random;
  #nowMs = this.session.baseMs;
  #count = 0;

  constructor(seed: number) {
    this.#random = new Random(seed);
    this.run("configure retention=1s attempts=1000");
    for (const [id, value] of Object.entries(limits)) this.run(`put ${id} limit=${value}`);
  }

  step(): void {
    const random = this.#random;
    const some = random.any(this.open);
    const holder = random.any(this.open.filter(resultOf));
    const draw = random.below(100);
    if (draw < 38 && this.open.length < openMax) this.#start();
    else if (draw < 50 && holder) this.#spend(holder);
    else if (draw < 70 && holder) this.run(`patch ${holder.id} force${random.chance(0.2) ? " free=1" : ""}`);
    else if (draw < 75 && some) this.run(random.pick([`delete ${some.id} force`, `patch ${some.id} force`]));
    else if (draw < 79 && some) this.run(`${random.pick(["pause", "resume"])} ${some.id}`);
    else if (draw < 85) this.#changeLimit();
    else if (draw < 87) this.run(`put r${++this.#count} rest=${random.pick(["rate", "tenant@a"])}:700ms`);
    else for (let left = random.integer(1, 5); left > 0; left--) this.pass(100);
    if (random.chance(0.1)) this.twin.restart();
    this.run("tick");
    this.#checkWaiting();
  }

  pass(ms: number): void {
    this.#nowMs += ms;
    this.run(`jump ${ms}ms`);
    this.run("tick");
  }

  run(line: string): string {
    this.story.push(line);
    const before = this.open;
    const output = this.session.run(line);
    expect(this.twin.run(line)).toBe(output);
    this.open = [...this.session.records().states.values()].filter((state) => takeOf(state)?.op === "take");
    for (const state of this.open) {
      const result = resultOf(state);
      const isNew = result?.op === "take" && !resultOf(before.find(({ id }) => id === state.id));
      if (isNew && result.ok) this.#checkGrant(state);
      if (isNew && fromRaw(result.data) === '"dropped"') this.#checkDrop(state);
      if (isNew && fromRaw(result.data) === '"replaced"') this.#checkReplacement(state.id);
    }
    for (const [, id = ""] of output.matchAll(/^(\w+)\/cancel closed$/gm)) this.#checkReplacement(id);
    return output;
  }

  #start(): void {
    const random = this.#random;
    const [id, key] = [`s${++this.#count}`, random.pick(["a", "b"])];
    const needs = random.pick(mixes).map((limit) => {
      if (limit === "latest") return `latest@${key}${random.chance(0.8) ? "!replace" : ""}`;
      const weight = random.chance(0.2) ? `*${random.integer(1, 5)}` : "";
      return `${limit}${limit.startsWith("tenant") ? `@${key}` : ""}${weight}${random.chance(0.15) ? "!drop" : ""}`;
    });
    const later = random.chance(0.1) ? ` from +${this.#nowMs - this.session.baseMs + 300}ms` : "";
    const take = `take ${needs.join(",")} evict=${id}/cancel${random.chance(0.3) ? " revocable" : ""}${later}`;
    const timeout = random.chance(0.2) ? " | after 800ms" : "";
    const priority = random.chance(0.25) ? ` priority=${random.integer(-2, 2)}` : "";
    // The second select refuses the entry after the take has been registered.
    const refused = random.chance(0.05) ? " ; take missing" : "";
    this.run(`put ${id}${priority}  ${take}${timeout}${refused}`);
  }

  #spend({ id }: State): void {
    const lock = /lock\d+/.exec(this.run(`lock ${id} paused`))?.[0];
    if (this.#random.chance(0.7)) {
      for (const place of this.session.state(id)?.places ?? [])
        this.#starts.push({ pool: poolId(place), atMs: this.#nowMs, weight: weightOf(place) });
      this.run(`patch ${id} lock=${lock} hold spend=1`);
    }
    this.run(`unlock ${id} lock=${lock}`);
  }

  #changeLimit(): void {
    const random = this.#random;
    const [id, value] = random.pick(Object.entries(limits));
    const bound = () => value.replace(/^\d+/, String(random.below(5)));
    this.run(`patch ${id} force limit=${bound()}${random.chance(0.3) ? `,a:${bound()}` : ""}`);
  }

  #boundOf({ limit, key }: Need): Bound {
    const value = this.session.state(limit)?.limit as NonNullable<State["limit"]>;
    return value.keys?.find(([one]) => one === key)?.[1] ?? value;
  }

  /** The places of other states, and the starts of the last period. */
  #load(need: Need, except: string): number {
    const { periodMs = 0 } = this.#boundOf(need);
    const places = this.open.flatMap(({ id, places = [] }) => (id === except ? [] : places));
    const starts = this.#starts.filter(({ pool, atMs }) => pool === poolId(need) && atMs + periodMs > this.#nowMs);
    const counted = [...places.filter((place) => poolId(place) === poolId(need)), ...starts];
    return counted.reduce((sum, one) => sum + weightOf(one), 0);
  }

  #waitingAt(need: Need): State[] {
    const waits = (state: State) => !resultOf(state) && (takeOf(state)?.notBeforeMs ?? 0) <= this.#nowMs;
    return this.open.filter(
      (state) => waits(state) && takeOf(state)?.needs.some((one) => poolId(one) === poolId(need)),
    );
  }

  #checkGrant(state: State): void {
    const { needs = [] } = takeOf(state) ?? {};
    // A paused state has lost a revocable place at once.
    if (state.places === undefined) return void expect(state.paused).toBeDefined();
    expect(state.places, "all or none").toHaveLength(needs.length);
    for (const need of needs) {
      const count = this.#boundOf(need).count ?? Infinity;
      expect(count, `${state.id} has passed a stop`).toBeGreaterThan(0);
      const load = this.#load(need, state.id) + Math.min(weightOf(need), count);
      expect(load, `${state.id} exceeds ${need.limit}`).toBeLessThanOrEqual(count);
    }
    const [only, second] = needs;
    if (only === undefined || second !== undefined) return;
    // A take that was due in this entry arrives after those that waited are served.
    const rivals = this.#waitingAt(only).filter((one) => takeOf(one)?.needs.length === 1 && !takeOf(one)?.notBeforeMs);
    for (const rival of rivals) {
      const lead = (state.priority ?? 0) - (rival.priority ?? 0) || (rival.life ?? 0) - (state.life ?? 0);
      expect(lead, `${state.id} has overtaken ${rival.id}`).toBeGreaterThan(0);
    }
  }

  #checkDrop(state: State): void {
    const isFull = (need: Need) => {
      const { count, periodMs } = this.#boundOf(need);
      // The test does not know the starts of states that have ended without a word.
      const mayBeFull = periodMs !== undefined || this.#waitingAt(need).length > 0;
      return count !== 0 && (mayBeFull || this.#load(need, state.id) + weightOf(need) > (count ?? Infinity));
    };
    const full = takeOf(state)?.needs.filter((need) => need.full === "drop" && isFull(need));
    expect(full, `${state.id} was dropped although there is room`).not.toEqual([]);
  }

  #checkReplacement(id: string): void {
    const state = this.session.state(id) as State;
    const need = takeOf(state)?.needs.find(({ limit }) => limit === "latest") as Need;
    expect(need, `${id} was replaced at a limit that replaces nobody`).toBeDefined();
    const shares = (other: State) => takeOf(other)?.needs.some((one) => poolId(one) === poolId(need));
    const younger = this.open.filter((other) => shares(other) && (other.life ?? 0) > (state.life ?? 0));
    expect(younger.length, `${id} was among the youngest`).toBeGreaterThanOrEqual(
      this.#boundOf(need).count || Infinity,
    );
  }

  /** A take with one limit waits only if that limit is full, stopped or busy with others, or if a deadline will look again. */
  #checkWaiting(): void {
    const { pools } = this.session.records();
    for (const state of this.open) {
      const [need, second] = takeOf(state)?.needs ?? [];
      const waiting = need ? this.#waitingAt(need) : [];
      if (!need || second || waiting.length !== 1 || waiting[0]?.id !== state.id) continue;
      const { deadlineKey } = pools.get(`o\0${poolId(need)}`) ?? {};
      if (deadlineKey !== undefined && dueOf(deadlineKey) > this.#nowMs) continue;
      const count = this.#boundOf(need).count ?? Infinity;
      const load = this.#load(need, state.id) + Math.max(1, Math.min(weightOf(need), count));
      expect(load, `${state.id} waits although there is room`).toBeGreaterThan(count);
    }
  }
}

test.for(seeds)("seed %i keeps the limits, and leaves nothing", (seed, { onTestFailed }) => {
  const trial = new Trial(seed);
  onTestFailed(() => console.log(trial.story.join("\n")));
  for (let step = 0; step < 250; step++) trial.step();

  for (const [id, value] of Object.entries(limits)) trial.run(`patch ${id} force limit=${value}`);
  for (let rounds = 0; trial.open.length > 0; rounds++) {
    expect(rounds, "takes wait for each other").toBeLessThan(3 * openMax);
    for (const { id } of trial.open.filter(resultOf)) trial.run(`patch ${id} force`);
    trial.pass(2000);
  }
  for (const id of Object.keys(limits)) trial.run(`delete ${id} force`);
  trial.run("advance 1d");
  expect(trial.run("residue")).toBe("nothing");
});

test("a raised limit lets a long queue, and many keys, pass in several entries", () => {
  const session = new Session({ checked: false });
  session.run("configure");
  session.run("put all limit=0");
  for (let n = 0; n < 700; n++) session.run(`put s${n}  take all${n % 2 === 0 ? `@k${n}` : ""}`);
  const holders = () => [...session.records().states.values()].filter(({ places }) => places).length;
  session.run("patch all force limit=1000");
  expect(holders()).toBe(200);
  session.run("advance 0s");
  expect(holders()).toBe(700);
});

test("a take that has waited at one limit keeps the default of the next", () => {
  const session = new Session();
  session.run("configure");
  session.run("put tenant limit=0");
  for (const id of ["a", "b"]) session.run(`put ${id}  take tenant@${id},common~1`);
  session.run("patch tenant force limit=1");
  expect(["a", "b"].map((id) => session.state(id)?.status)).toEqual(["pending", "waiting"]);
});

test("takes that drop count the whole period of a high rate, and others are spread over it", () => {
  const session = new Session({ checked: false });
  session.run("configure");
  const holdersAfter = (need: string) => {
    const spawns = Array.from({ length: 320 }, (_, n) => `spawn ${need[0]}${n}  take ${need}~300/1d`);
    session.run([`put ${need[0]}`, ...spawns].join("\n"));
    session.run("advance 0s");
    return [...session.records().states.values()].filter(({ id, places }) => id[0] === need[0] && places).length;
  };
  expect(holdersAfter("daily!drop")).toBe(300);
  expect(holdersAfter("waits")).toBe(100);
});
