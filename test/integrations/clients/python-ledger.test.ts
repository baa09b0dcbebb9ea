/**
 * Plays fixed seeds of the ledger (tools/ledger/README.md) with programs in Python.
 */
import { afterAll, expect, test } from "vitest";
import { projectDir } from "../../../src/cli/local/project.ts";
import { drawChannelCase } from "../../../tools/ledger/draw/channels.ts";
import { explain, trialOf } from "../../../tools/ledger/ledger.ts";
import { drawPythonCase } from "../../../tools/ledger/python/draw.ts";
import { Interpreter } from "../../../tools/ledger/python/interpreter.ts";
import { needs } from "../../needs.ts";
import { releases } from "../../migrations/sdks.ts";
import { seedsFrom } from "../../seeds.ts";

/** To shrink a case, the test plays about a hundred smaller ones. */
const timeout = 600_000;

let interpreter: Interpreter | undefined;
const withPython = { ...releases, python: () => (interpreter ??= new Interpreter("python3.11", projectDir)) };
afterAll(() => interpreter?.close());

test.runIf(needs("python3.11")).for(seedsFrom(1, 60))("seed %i keeps all rules", { timeout }, async (seed) => {
  const played = drawPythonCase(seed);
  const [rule] = (await trialOf(played, withPython)).verdict.keys();
  if (rule !== undefined) expect.fail(await explain(played, rule, withPython));
});

test.runIf(needs("python3.11")).for(seedsFrom(1, 20))(
  "seed %i with channels keeps all rules",
  { timeout },
  async (seed) => {
    const played = drawPythonCase(seed, drawChannelCase);
    const [rule] = (await trialOf(played, withPython)).verdict.keys();
    if (rule !== undefined) expect.fail(await explain(played, rule, withPython));
  },
);

test.runIf(needs("python3.11"))("a dry run has the new key of a failed step that a reset has kept", async () => {
  const body = [{ kind: "charge", fails: "loses its response", once: true }, { kind: "charge" }] as const;
  const program = { language: "python", main: { body: [{ kind: "all", body }] } } as const;
  const story = [{ do: "start" }, { do: "reset", from: 2 }] as const;
  const { history, verdict } = await trialOf({ seed: 1, program, story }, withPython);
  const retry = history.all("verb").find(({ verb }) => verb === "retry");
  expect(retry?.dryRun?.Again.map(({ Name, Keys }) => `${Name} ${Keys}`)).toEqual(["charge2 new", "charge3 same"]);
  expect([...verdict.keys()]).toEqual([]);
});

test.runIf(needs("python3.11")).for([false, true])(
  "items resume behind a finally, staggered: %s",
  async (isStaggered) => {
    const body = [
      { kind: "signal", time: "20m", idiom: "timeout" },
      { kind: "bug", way: "finally" },
    ] as const;
    const map = { kind: "map", items: 2, isStaggered, body } as const;
    const program = { language: "python", main: { body: [map] } } as const;
    const { verdict } = await trialOf({ seed: 1, program, story: [{ do: "start" }] }, withPython);
    expect([...verdict.keys()]).toEqual([]);
  },
);

test.runIf(needs("python3.11"))("a cancelled run with a bug owes the refund of its last step", async () => {
  const program = {
    language: "python",
    main: { body: [{ kind: "charge", compensation: {} }, { kind: "bug" }, { kind: "sleep", time: "1m" }] },
  } as const;
  const { history, verdict } = await trialOf(
    { seed: 1, program, story: [{ do: "start" }, { do: "cancel" }] },
    withPython,
  );
  expect([[...verdict.keys()], history.all("refunded").length]).toEqual([[], 1]);
});

const slowCharge = { kind: "charge", seconds: 45, compensation: {} } as const;
const cancellations = {
  operator: { body: [slowCharge], story: [{ do: "start", thenWait: "1s" }, { do: "cancel" }] },
  sibling: {
    body: [{ kind: "all", idiom: "group", body: [{ kind: "charge", fails: "declines" }, slowCharge] }],
    story: [{ do: "start", thenWait: "4m" }],
  },
} as const;

test.runIf(needs("python3.11")).for(["operator", "sibling"] as const)(
  "a charge is refunded that completes although its %s cancels it",
  async (cause) => {
    const { body, story } = cancellations[cause];
    const main = { body: [...body, { kind: "sleep", time: "1m" }] } as const;
    const program = { language: "python", ignoresAborts: true, main } as const;
    const { verdict, history } = await trialOf({ seed: 1, program, story }, withPython);
    expect([[...verdict.keys()], history.all("refunded").length]).toEqual([[], 1]);
  },
);

test.runIf(needs("python3.11"))("a task that cancels the timer of its race has read its signals", async () => {
  const other = [
    { kind: "signal", time: "20m" },
    { kind: "signal", time: "5m", idiom: "wait" },
  ] as const;
  const program = { language: "python", main: { body: [{ kind: "go", body: [], other }] } } as const;
  const story = [{ do: "start" }, { do: "tell" }, { do: "tell" }] as const;
  const { history } = await trialOf({ seed: 1, program, story }, withPython);
  expect(history.all("completed").map(({ unread }) => unread)).toEqual([[]]);
});
