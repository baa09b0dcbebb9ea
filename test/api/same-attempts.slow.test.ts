/** A node ends the attempts of a worker that has only HTTP, and the SDK ends its own. Both must store the same. */
import { expect, test } from "vitest";
import { Random } from "../../runs/format/random.ts";
import type { TaskOut } from "../../protocol/http/runs.ts";
import { activity, Failure, implement, type Activity } from "../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../sdk/cluster-fixture.ts";
import { change } from "./run-fixture.ts";

useTestCluster({ namespace: "shop" });

const ends = ["error", "error", "error with details", "never retried", "refusal", "result"] as const;
type End = (typeof ends)[number];
type Scan = Activity<null, string>;

const codeOf = (end: End) => (end === "never retried" ? "jammed" : "busy");

/** What differs between any two runs, and the trace that only an error of JavaScript has by itself. */
const ownMembers = new Set(["seed", "request", "process", "t", "ms", "at", "w", "turn", "frames", "raw", "fields"]);

/** The data of the task after each attempt. */
async function play(queue: string, plan: readonly End[], attempt: (end: End) => Promise<void>): Promise<unknown[]> {
  const stored: unknown[] = [];
  for (const end of plan) {
    await attempt(end);
    await cluster.untilQuiescent();
    const { Data, Status, Selects } = await cluster.client.getState(`${queue}/1`);
    const text = JSON.stringify(Data, (name, value: unknown) => (ownMembers.has(name) ? undefined : value));
    stored.push({ Status, Selects: Selects.map(({ ID }) => ID), Data: JSON.parse(text) as unknown });
    if (Status !== "waiting") break;
    await cluster.advance("2m");
  }
  return stored;
}

async function overHttp(end: End): Promise<void> {
  const [task] = (await change("GET /queue/shop:http/poll?serves=scan")).body as unknown as TaskOut[];
  const report = (action: string, body: object) =>
    change(`POST /run/shop:http%2F1/${action}`, { Lock: task?.Lock, ...body });
  if (end === "error with details") await report("heartbeat", { Details: { page: 2 } });
  if (end === "result") await report("complete", { Output: "text" });
  else await report("fail", { Error: { Message: end, Code: codeOf(end) }, Final: end === "refusal" });
}

async function inSdk(scan: Scan, end: End): Promise<void> {
  const code = implement(scan, (_, attempt) => {
    if (end === "error with details") attempt.heartbeat({ page: 2 });
    if (end === "result") return "text";
    const code = codeOf(end);
    throw end === "refusal" ? new Failure(end, { code }) : Object.assign(new Error(end), { code });
  });
  const worker = quietWorker({ activities: [code] });
  await cluster.untilQuiescent();
  await worker.stop();
}

test.for(Array.from({ length: 24 }, (_, seed) => seed))(
  "the same attempts store the same data: seed %i",
  async (seed) => {
    const random = new Random(String(seed).padStart(32, "0"), "attempts");
    const pick = <T>(list: readonly T[]) => list[Math.floor(random.next() * list.length)] as T;
    const retry = { attempts: pick([1, 2, 3, 8]), first: "1m", factor: 1, never: ["jammed"] };
    const options = { retry, keep: pick(["timeline", "timeline", "result"] as const) };
    const plan = Array.from({ length: 8 }, () => pick(ends));
    const [http, sdk] = ["http", "sdk"].map((queue) => activity<null, string>(queue, "scan", options)) as [Scan, Scan];
    for (const scan of [http, sdk]) await cluster.client.start(scan, null, { id: "1" });

    const expected = await play("sdk", plan, (end) => inSdk(sdk, end));
    expect(await play("http", plan, overHttp)).toEqual(expected);
    expect(expected.at(-1)).toMatchObject({ Data: { result: expect.anything() as unknown } });
  },
);
