/** Random code with lost, late and repeated results, refused commits and workers that die: I1–I6 of the README. */
import { expect, test } from "vitest";
import type { Json, ResultOut } from "../../../protocol/http/responses.ts";
import type { JournalEntry } from "../../../runs/format/run.ts";
import { hasChanges } from "../../../sdk/interpreter/commit/commit.ts";
import { Random } from "../../../runs/format/random.ts";
import { isOver, type Run } from "../../../sdk/interpreter/run.ts";
import { Failure } from "../../../sdk/values/errors.ts";
import { World, type Happening } from "./world.ts";
import { storedSignalOf } from "../../../runs/format/run.ts";
import { seedsFrom } from "../../seeds.ts";

const seeds = seedsFrom(0, 199);
const movesMax = 2000;

test(`the invariants hold for ${seeds.length} seeds`, () => {
  const seen = new Set<string>();
  for (const seed of seeds) {
    try {
      new Trial(seed, seen).run();
    } catch (cause) {
      throw new Error(`seed ${seed}: ${(cause as Error).message}`, { cause });
    }
  }
  expect([...seen].sort()).toEqual(["channel rewind", "error", "resolved keepSelect", "resolved rewind", "value"]);
});

class Trial {
  readonly #random: Random;
  readonly #world: World;
  /** What the trials have reached. */
  readonly #seen: Set<string>;
  readonly #sent: Json[] = [];
  readonly #delivered: ResultOut[] = [];
  readonly #started = new Set<string>();

  constructor(seed: number, seen: Set<string>) {
    this.#random = new Random("0".repeat(32), `seed ${seed}`);
    this.#seen = seen;
    const lines = (at: string) => [
      `step ${at}`,
      `once ${at}`,
      `close ${at}`,
      ...Array<string>(2).fill(`recv order/1/~in/${at}`),
    ];
    const branch = (name: string) => [1, 2, 3, 4].map((n) => this.#pick(lines(`${name}${n}`)) as string);
    this.#world = new World(["a", "b", "c"].map(branch));
  }

  run(): void {
    const world = this.#world;
    for (let moves = 0; !("result" in world.data); moves++) {
      expect(moves, "the run ends").toBeLessThan(movesMax);
      this.#move(this.#random.next());
      const ops = world.script.run.journal.entries.map(({ op }) => op);
      expect(new Set(ops).size, "I2").toBe(ops.length);
    }
    const { journal, takeover } = world.script.run;
    const got = [...journal.entries.map(dataOf), ...(takeover?.received ?? []).map(({ Data }) => Data)];
    const values = got.flatMap((one) => (one === undefined ? [] : [storedSignalOf(one).value]));
    expect(values.sort(), "I5").toEqual(this.#sent.sort());
    this.#seen.add("error" in world.data.result ? "error" : "value");
  }

  #move(chance: number): void {
    const world = this.#world;
    if (chance < 0.35) world.advance().forEach((one) => this.#check(one));
    else if (chance < 0.55) this.#fire();
    else if (chance < 0.7) this.#deliver();
    else if (chance < 0.88) this.#endAttempt();
    else if (chance < 0.96) this.#repeat();
    else if (chance < 0.98) world.crash();
    else world.closed.add(`${this.#pick(["a", "b", "c"])}${this.#pick([1, 2, 3, 4])}`);
  }

  #fire(): void {
    const world = this.#world;
    const [id, cases] = this.#pick([...world.selects].filter(([one]) => !world.results.has(one))) ?? [];
    if (id === undefined || (id === "cancel" && this.#random.next() > 0.05)) return;
    const isReceive = id !== "cancel" && cases?.[0]?.Op === 1;
    world.fire(id, isReceive ? this.#sent.push(this.#sent.length + 1) : undefined);
  }

  /** Only the first results: the others are late, or lost with the worker. */
  #deliver(): void {
    const results = [...this.#world.results.values()];
    const some = results.slice(0, Math.ceil(this.#random.next() * results.length));
    this.#delivered.push(...some);
    this.#world.deliver(some);
  }

  #endAttempt(): void {
    const { running, script } = this.#world;
    // A worker reads the end of an attempt only when the code waits for it.
    const op = this.#pick([...running].filter((one) => stateOf(script.run, one) === "running"));
    const chance = this.#random.next();
    const thrown = chance < 0.05 ? new Failure("declined") : chance < 0.2 && new Error("down");
    if (op !== undefined) this.#world.endAttempt(op, thrown ? { thrown } : { value: op });
  }

  #repeat(): void {
    const world = this.#world;
    const { journal } = world.script.run;
    const result = this.#pick(this.#delivered.filter(({ Select }) => journal.get(Select)));
    const ended = this.#pick(journal.entries.filter((entry) => "value" in entry));
    const before = world.commit();
    if (result) world.deliver([result]);
    if (ended) world.endAttempt(ended.op, { value: "again" });
    expect(world.commit(), "I3").toEqual(before);
  }

  #check(one: Happening): void {
    const world = this.#world;
    expect(one, "the code fits its journal").not.toHaveProperty("kind", "broken");
    if (one.kind === "refused") this.#seen.add(`${one.refusal} ${one.remedy}`);
    if (one.kind === "started") {
      const { op, policy } = one.due.step;
      const other = world.replay();
      other.step({ kind: "results", results: world.script.run.unstored.results });
      expect([stateOf(other.run, op), hasChanges(other.run)], "I1").toEqual(["due", false]);
      expect(policy.attempts === 1 && this.#started.has(op), "I6").toBe(false);
      this.#started.add(op);
    }
    if (one.kind === "stored" && !isOver(world.script.run))
      expect(viewOf(world.replay().run), "I4").toEqual(viewOf(world.script.run));
  }

  #pick<T>(some: readonly T[]): T | undefined {
    return some[Math.floor(this.#random.next() * some.length)];
  }
}

function dataOf(entry: JournalEntry): Json | undefined {
  return "data" in entry ? entry.data : undefined;
}

function stateOf({ open }: Run, op: string): string | undefined {
  const one = open.get(op);
  return one?.kind === "step" ? one.state : undefined;
}

function viewOf(run: Run) {
  return {
    phase: run.phase,
    journal: run.journal.entries,
    open: Array.from(run.open.values(), ({ op }) => op).sort(),
    is: hasChanges(run),
  };
}
