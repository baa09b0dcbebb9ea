/**
 * Random runs that send and receive at shared channels, while they are cancelled, paused, terminated and deleted. The
 * session checks the invariants of the records after each entry. This test adds that no value is lost or doubled.
 */
import { expect, test } from "vitest";
import type { Buffered } from "../../select/channels/chan.ts";
import type { Result, State } from "../../select/types.ts";
import { Random } from "../../tools/random.ts";
import { seedsFrom } from "../seeds.ts";
import { fromRaw } from "./print.ts";
import { Session } from "./session.ts";

const ids = ["r/1", "r/2", "r/3", "r/4", "r/5", "r/6"];
const chans = ["a", "a", "b", "box"];

class Play {
  readonly session = new Session();
  /** The values whose sends have succeeded, and those that a commit or a client has kept. */
  readonly sent = new Set<string>();
  readonly kept: string[] = [];
  readonly #random: Random;
  #count = 0;

  constructor(seed: number) {
    this.#random = new Random(seed);
    for (const line of ["configure", "make box 2", "put db limit=1"]) this.session.run(line);
  }

  move(): void {
    const random = this.#random;
    const id = random.pick(ids);
    const before = this.session.state(id);
    const line = random.chance(0.25) ? this.#outside(id) : this.#change(id, before);
    const output = String(this.session.run(line));
    if (!output.startsWith("refused")) this.#note(line, output, before);
    for (const { selects } of this.session.records().states.values())
      for (const { cases, result } of selects) {
        const one = cases[result?.case ?? -1];
        if (result?.ok && one?.op === "send") this.sent.add(fromRaw(one.data));
      }
  }

  /** Each value that is in a buffer, in a result that no commit has seen, in a list of unread values, or kept. */
  get found(): string[] {
    const { states, values } = this.session.records();
    const held = [...states.values()].flatMap((state) => [...unseen(state), ...(state.unread ?? [])]);
    return [...[...held, ...values.values()].map((one) => fromRaw((one as Buffered).data)), ...this.kept];
  }

  #note(line: string, output: string, before: State | undefined): void {
    const plain = /^result 0 (send|recv) \w+ ?(\d*)$/m.exec(output);
    if (plain?.[1] === "send") this.sent.add(line.split(" ").at(-1) ?? "");
    if (plain?.[2]) this.kept.push(plain[2]);
    if (before === undefined) return;
    const named = (field: string) => new RegExp(` ${field}=(\\S*)`).exec(line)?.[1]?.split(",") ?? [];
    const isFinal = line.startsWith("patch") && line.includes("lock=") && !line.includes(" hold");
    const dropped = isFinal ? (before.lock?.delivered ?? []) : [];
    for (const { select, data, isReturnable } of unseen(before)) {
      const isSeen = !named("return").includes(select) && [...named("seen"), ...dropped].includes(select);
      if (isSeen || (line.startsWith("delete") && !isReturnable)) this.kept.push(fromRaw(data));
    }
    if (line.startsWith("delete")) this.kept.push(...(before.unread ?? []).map(({ data }) => fromRaw(data)));
  }

  #outside(id: string): string {
    const random = this.#random;
    const chan = random.pick(chans);
    if (random.chance(0.02)) return "close b";
    return random.pick([
      `send ${chan} ${++this.#count}`,
      `recv ${chan}`,
      "advance 2s",
      `close ${id}/cancel`,
      "restart",
    ]);
  }

  #change(id: string, state: State | undefined): string {
    const random = this.#random;
    if (state === undefined || (state.selects.length === 0 && !state.lock)) {
      const traits = `run replace own=${id}/cancel,${id}/result priority=${random.pick([0, 0, 1, -1])}`;
      return `put ${id} ${traits}  cancel: recv ${id}/cancel ; ${this.#selects(id)}`;
    }
    if (random.chance(0.2))
      return random.pick([`pause ${id}`, `resume ${id}`, `resume ${id}`, `patch ${id} force`, `delete ${id} force`]);
    if (state.lock === undefined) return state.paused ? `resume ${id}` : `lock ${id} for=5s`;
    const some = (names: string[], share: number) => names.filter(() => random.chance(share));
    const returned = some(
      unseen(state).map(({ select }) => select),
      0.3,
    );
    const seen = some(
      state.selects.flatMap((one) => (one.result && !returned.includes(one.id) ? one.id : [])),
      0.7,
    );
    const cancel = some(
      state.selects.flatMap((one) => (one.result || one.id === "cancel" ? [] : one.id)),
      0.4,
    );
    const child = random.pick(ids);
    const lists = `seen=${seen.join()} return=${returned.join()} cancel=${cancel.join()} own=${child}/result mute=s${this.#count - random.below(30)}`;
    const wait = random.chance(0.2) ? ` ; w${++this.#count}: recv ${child}/result` : "";
    const hold = random.chance(0.4) ? " hold" : "";
    return `patch ${id} lock=${this.session.lockName(state.lock.token)}${hold} ${lists}  ${this.#selects(id)}${wait}`;
  }

  #selects(id: string): string {
    const random = this.#random;
    const one = () => {
      const [chan, value] = [random.pick(chans), ++this.#count];
      const send = `send ${chan} ${value}`;
      return random.pick([send, `${send} receipt ${id}/r${value}`, `recv ${chan}`, `recv ${chan}`, "after 3s"]);
    };
    const select = () => {
      const cases = Array.from({ length: random.integer(1, 3) }, one);
      const last = random.chance(0.15) ? [random.pick(["default", `take db as=take.${++this.#count}`])] : [];
      return `s${++this.#count}: ${random.pick(["", "", "", "in g ", "in g ", "in h "])}${[...cases, ...last].join(" | ")}`;
    };
    return Array.from({ length: random.integer(1, 2) }, select).join(" ; ");
  }
}

function unseen({ selects }: State): Result[] {
  return selects.flatMap(({ result }) => (result?.from !== undefined && !result.isSeen ? result : []));
}

test.each(seedsFrom(1, Number(process.env["HANDOVER_SEEDS"] ?? 30)))(
  "Each value that was sent is in exactly one place: seed %i.",
  (seed) => {
    const play = new Play(seed);
    for (let moves = 0; moves < 400; moves++) {
      play.move();
      expect(play.found.sort()).toEqual([...play.sent].sort());
    }
    expect(play.sent.size).toBeGreaterThan(5);
  },
);
