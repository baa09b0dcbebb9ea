import { setImmediate as turn } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { WorkerHeartbeats, watchedMax } from "../../../cluster/deadlines/worker-heartbeats.ts";
import { SlctError } from "../../../protocol/errors.ts";
import type { WorkerHeartbeat } from "../../../protocol/http/worker-heartbeat.ts";
import { keys } from "../../../select/keys.ts";
import type { State } from "../../../select/types.ts";
import { Engine } from "../engine.ts";

const w: WorkerHeartbeat = { worker: "w", prefixes: [""] };
const [ofA, ofB] = [
  { ...w, prefixes: ["a/"] },
  { ...w, prefixes: ["b/"] },
];

/** The worker `w` holds `a/1` and `b/1`, and another one `a/2`. */
function open(first = w) {
  const engine = new Engine();
  const world = { readMs: 0, told: [] as string[], errors: 0 };
  const workerHeartbeats = new WorkerHeartbeats({
    store: { get: (key) => engine.get(key), range: (options) => Promise.resolve(engine.range(options)) },
    time: { nowMs: () => engine.nowMs },
    tell: (told) => world.told.push(...told.map(({ worker }) => worker)),
    fresh: () => Promise.resolve(void (engine.nowMs += world.readMs)),
    submit: engine.submit,
    onError: () => world.errors++,
  });
  const ids: string[] = [];
  const hold = (id: string, worker: string) => {
    ids.push(id);
    void engine.submit({ kind: "put", id, digest: id, selects: [] });
    void engine.submit({ kind: "lock", id, forMs: 600_000, worker });
  };
  hold("a/1", "w");
  hold("a/2", "other");
  hold("b/1", "w");
  /** Lets time pass. Returns the states whose lease is over. */
  const after = async (ms: number) => {
    for (let left = ms; left > 0; left -= 50) {
      engine.nowMs += 50;
      workerHeartbeats.sweep();
      await turn();
    }
    return ids.filter((id) => ((engine.get(keys.state(id)) as State).lock?.untilMs ?? 0) <= engine.nowMs);
  };
  workerHeartbeats.hear(first);
  return { engine, workerHeartbeats, world, hold, after };
}

test("a worker loses its leases 3.5 s after its last worker heartbeat", async () => {
  const { workerHeartbeats, world, after } = open();
  expect(await after(3000)).toEqual([]);
  workerHeartbeats.hear(w);
  expect(await after(3200)).toEqual([]);
  expect(await after(300)).toEqual(["a/1", "b/1"]);
  expect(world).toMatchObject({ told: ["w", "w"], errors: 0 });
});

test("or 2 s after it, if the connection of that worker heartbeat was closed", async () => {
  const { workerHeartbeats, after } = open();
  expect(await after(500)).toEqual([]);
  workerHeartbeats.onHangUp(w);
  expect(await after(1200)).toEqual([]);
  expect(await after(300)).toEqual(["a/1", "b/1"]);
});

test.each<[string, (workerHeartbeats: WorkerHeartbeats) => unknown]>([
  ["a heartbeat after it", (workerHeartbeats) => (workerHeartbeats.onHangUp(w), workerHeartbeats.hear(w))],
  [
    "a heartbeat elsewhere after it",
    (workerHeartbeats) => (workerHeartbeats.onHangUp(w), workerHeartbeats.onHeardElsewhere([w])),
  ],
  [
    "a heartbeat elsewhere before it",
    (workerHeartbeats) => (workerHeartbeats.onHeardElsewhere([w]), workerHeartbeats.onHangUp(w)),
  ],
])("a closed connection means nothing with %s", async (_, happen) => {
  const { workerHeartbeats, after } = open();
  happen(workerHeartbeats);
  expect(await after(3200)).toEqual([]);
});

test("also many, and those that its poll gets meanwhile", async () => {
  const { hold, after } = open();
  for (let n = 0; n < 250; n++) hold(`c/${n}`, "w");
  expect(await after(3500)).toHaveLength(252);
  hold("late", "w");
  expect(await after(250)).toContain("late");
});

test("but only those that the token of the worker heartbeat may write", async () => {
  const { after } = open(ofB);
  expect(await after(3500)).toEqual(["b/1"]);
});

describe.for<[string, (workerHeartbeats: WorkerHeartbeats, workerHeartbeat: WorkerHeartbeat) => void]>([
  ["here", (workerHeartbeats, workerHeartbeat) => workerHeartbeats.hear(workerHeartbeat)],
  ["at another node", (workerHeartbeats, workerHeartbeat) => workerHeartbeats.onHeardElsewhere([workerHeartbeat])],
])("worker heartbeats of the same name with another token, %s,", ([, hear]) => {
  test.for<[string, WorkerHeartbeat, WorkerHeartbeat, string[]]>([
    ["do not keep the leases of a dead worker of another team", ofB, ofA, ["b/1"]],
    ["keep their own when a worker with a wider token dies", w, ofA, ["b/1"]],
    ["keep all that they may hold", ofB, w, []],
  ])("%s", async ([, dead, alive, ended]) => {
    const { workerHeartbeats, after } = open(dead);
    for (let seconds = 0; seconds < 6; seconds++) await after(1000).then(() => hear(workerHeartbeats, alive));
    expect(await after(0)).toEqual(ended);
  });
});

test("a closed connection counts only for the token of its worker heartbeats", async () => {
  const { workerHeartbeats, after } = open(ofB);
  workerHeartbeats.hear(ofA);
  workerHeartbeats.onHangUp(ofA);
  expect(await after(2500)).toEqual(["a/1"]);
});

test.each<[string, (opened: ReturnType<typeof open>) => unknown]>([
  [
    "its heartbeats go to another node",
    ({ workerHeartbeats }) => [1, 2].forEach(() => workerHeartbeats.onHeardElsewhere([w])),
  ],
  ["this node stops", ({ workerHeartbeats }) => workerHeartbeats.close()],
  ["the leader responds late", ({ world }) => (world.readMs = 1500)],
])("it keeps them if %s", async (_, happen) => {
  const opened = open();
  happen(opened);
  expect(await opened.after(10_000)).toEqual([]);
});

test("a single worker heartbeat at another node, which may be a late one, does not end the watch", async () => {
  const { workerHeartbeats, after } = open();
  await after(1000);
  workerHeartbeats.onHeardElsewhere([w]);
  expect([await after(3200), await after(300)]).toEqual([[], ["a/1", "b/1"]]);
});

test("a stall of the node is no silence of the worker", async () => {
  const { engine, after } = open();
  engine.nowMs += 60_000;
  expect(await after(3000)).toEqual([]);
});

test("after an outage the silence is counted again", async () => {
  const { engine, world, after } = open();
  engine.outage = new SlctError("no_leader", "none");
  await after(3500);
  engine.outage = undefined;
  expect([await after(2500), await after(1000), world.errors]).toEqual([[], ["a/1", "b/1"], 1]);
});

test("workers beyond the limit are refused until silent ones are forgotten", async () => {
  const { workerHeartbeats, after } = open();
  for (let n = 1; n < watchedMax; n++) workerHeartbeats.hear({ ...w, worker: `w${n}` });
  workerHeartbeats.hear(w);
  expect(() => workerHeartbeats.hear({ ...w, worker: "new" })).toThrow(/watches 10000 workers/);
  await after(3500);
  expect(() => workerHeartbeats.hear({ ...w, worker: "new" })).not.toThrow();
});
