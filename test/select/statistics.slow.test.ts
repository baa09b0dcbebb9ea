/**
 * Where Go chooses by chance, the engine does so too: uniformly over the ready *cases*, within five sigma.
 *
 * The choices depend on the seed and the log alone, so these tests give the same numbers every time.
 */
import { describe, expect, test } from "vitest";
import type { State } from "../../select/types.ts";
import { keys } from "../../select/keys.ts";
import { Session } from "./session.ts";

const draws = 2_000;

interface Experiment {
  readonly name: string;
  /** Commands before each draw; `$` is the number of the draw. */
  readonly prepare: readonly string[];
  /** The command that makes the draw, and the state whose first result tells how it went. */
  readonly draw: string;
  readonly reads: string;
  readonly cases: number;
}

const experiments: readonly Experiment[] = [
  {
    name: "send and receive on a half full buffer",
    prepare: ["make c$ 2", 'send c$ "old"'],
    draw: "put s$  send c$ 1 | recv c$",
    reads: "s$",
    cases: 2,
  },
  {
    name: "send and receive on a closed channel",
    prepare: ["close c$"],
    draw: "put s$  send c$ 1 | recv c$",
    reads: "s$",
    cases: 2,
  },
  {
    name: "two ready cases on one channel, one on another",
    prepare: ["close a$", "close b$"],
    draw: "put s$  recv a$ | recv a$ | recv b$",
    reads: "s$",
    cases: 3,
  },
  {
    name: "time cases that are due, and a closed channel",
    prepare: ["close c$"],
    draw: "put s$  at -1s | recv c$ | after 0s | default",
    reads: "s$",
    cases: 3,
  },
];

function frequencies({ prepare, draw, reads, cases }: Experiment, seed: number): readonly number[] {
  const session = new Session({ checked: false });
  const counts = Array.from({ length: cases }, () => 0);
  session.run(`configure seed=${seed}`);
  for (let at = 0; at < draws; at += 1) {
    const numbered = (text: string) => text.replaceAll("$", String(at));
    for (const command of [...prepare, draw]) session.run(numbered(command));
    const state = session.view.get(keys.state(numbered(reads))) as State;
    const won = state.selects[0]?.result?.case ?? -1;
    counts[won] = (counts[won] ?? 0) + 1;
  }
  return counts;
}

function expectUniform(counts: readonly number[], cases: number): void {
  const share = 1 / cases;
  const sigma = Math.sqrt(draws * share * (1 - share));
  expect(counts.reduce((sum, count) => sum + count, 0)).toBe(draws);
  expect(counts).toHaveLength(cases);
  for (const count of counts) expect(Math.abs(count - draws * share), counts.join(" : ")).toBeLessThan(5 * sigma);
}

describe("the choice is uniform over the entries of one log", () => {
  test.each(experiments)("$name", (experiment) => {
    expectUniform(frequencies(experiment, 1), experiment.cases);
  });
});

describe("the choice is uniform over seeds", () => {
  test("in the same entry of many clusters", () => {
    const counts = [0, 0, 0];
    for (let seed = 0; seed < draws; seed += 1) {
      const session = new Session({ checked: false });
      session.configure(Uint8Array.from({ length: 16 }, (_, at) => (seed >> (at % 4 === 0 ? 0 : 8)) & 0xff));
      for (const command of ["close a", "close b", "put s  recv a | recv a | recv b"]) session.run(command);
      const won = (session.view.get(keys.state("s")) as State).selects[0]?.result?.case ?? -1;
      counts[won] = (counts[won] ?? 0) + 1;
    }
    expectUniform(counts, 3);
  });

  test("an empty buffer of one leaves no choice, and a default does not compete", () => {
    for (let seed = 0; seed < 100; seed += 1) {
      const session = new Session();
      session.run(`configure seed=${seed}`);
      session.run("make c 1");
      expect(session.run("put s  recv c | send c 1 | default")).toBe("s pending  1 send c");
    }
  });
});

describe("two selects that send and receive on one channel", () => {
  test("either is the sender", () => {
    const session = new Session({ checked: false });
    const counts = [0, 0];
    for (let at = 0; at < draws; at += 1) {
      session.run(`put p${at}  send c 1 | recv c`);
      session.run(`put q${at}  send c 2 | recv c`);
      const won = (session.view.get(keys.state(`q${at}`)) as State).selects[0]?.result?.case ?? -1;
      counts[won] = (counts[won] ?? 0) + 1;
    }
    expectUniform(counts, 2);
  });
});

describe("cases of one select that wait on one channel", () => {
  test.each([
    ["two senders that a receiver meets", "put s$  send c$ 1 | send c$ 2", "recv c$", 2],
    [
      "three receivers and another channel, met by a close",
      "put s$  recv c$ | recv d$ | recv c$ | recv c$",
      "close c$",
      3,
    ],
  ])("each wins as often: %s", (_, wait, meet, cases) => {
    const session = new Session({ checked: false });
    session.run("configure seed=1");
    const counts = new Map<number, number>();
    for (let at = 0; at < draws; at += 1) {
      for (const command of [wait, meet]) session.run(command.replaceAll("$", String(at)));
      const won = (session.view.get(keys.state(`s${at}`)) as State).selects[0]?.result?.case ?? -1;
      counts.set(won, (counts.get(won) ?? 0) + 1);
    }
    expectUniform([...counts.values()], cases);
  });

  test("resolve by their position in order", () => {
    for (let seed = 0; seed < 100; seed += 1) {
      const session = new Session();
      session.run(`configure seed=${seed}`);
      session.run("put s  order send c 1 | send c 2");
      expect(session.run("recv c")).toBe("result 0 recv c 1\ns pending  0 send c");
      session.run("put r  order recv d | recv d | recv d");
      expect(session.run("close d")).toBe("r pending  0 recv d closed\nd closed");
    }
  });
});
