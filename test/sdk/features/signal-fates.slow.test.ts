/** What a sender and an operator learn of a signal that no code reads. */
import { describe, expect, test } from "vitest";
import { encrypted, Failure, typed, workflow, type RunContext, type SlctError } from "../../../sdk/sdk.ts";
import type { TellOptions } from "../../../sdk/client.ts";
import { cluster, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;

test.for<[string, string, Code]>([
  ["completed", "returns", () => Promise.resolve()],
  ["failed", "throws", () => Promise.reject(new Failure("down"))],
  ["failed", "passes on a cancellation", () => Promise.reject(new Failure("of a child", { code: "cancelled" }))],
  ["cancelled", "is cancelled", (p) => p.sleep("1h")],
  ["terminated", "is terminated", (p) => p.sleep("1h")],
])("`ended` has the status %s of a run that %s", async ([Status, , code]) => {
  const target = workflow("target", { version: 1 }, code);
  const sender = workflow("sender", { version: 1 }, async (p) => {
    const detailsOf = (sending: PromiseLike<unknown>) => sending.then(null, (error: SlctError) => error.details);
    const other = p.run("target/1");
    return [await detailsOf(other.tell("go", 1)), await detailsOf(other.ask("go", 1))];
  });
  quietWorker({ workflows: [target, sender] });
  const { client } = cluster;
  await client.start(target, null, { id: "1" });
  await cluster.advance("1s");
  const run = client.run("target/1");
  if (Status === "cancelled") await run.cancel();
  if (Status === "terminated") await run.terminate();
  await cluster.advance("1s");
  const calls = [
    () => run.tell("go", 1),
    () => run.ask("go", 1),
    () => client.startAndTell("target", null, "go", 1, { id: "1" }),
  ];
  for (const call of calls) expect(await failureOf(call())).toMatchObject({ code: "ended", details: { Status } });
  expect(await (await client.start(sender, null)).result()).toEqual([{ Status }, { Status }]);
});

test.for(["timeline", "result", "terminated"] as const)("unread signals are counted at the end: %s", async (how) => {
  const keep = how === "result" ? how : "timeline";
  const main = workflow("main", { version: 1, keep, signals: { note: typed() } }, async (p) => {
    void p.go((p) => p.inbox("note"));
    await p.sleep("1m");
  });
  const dying = quietWorker({ workflows: [main] });
  const { id } = await cluster.client.start(main, null);
  await cluster.advance("1s");
  dying.kill();
  await cluster.advance("1h");
  const run = cluster.client.run(id);
  // The first note leaves its inbox, but the code ends before it gets that.
  for (const name of ["note", "note", "other"]) await run.tell(name, 1);
  if (how === "terminated") await run.terminate();
  quietWorker({ workflows: [main] });
  await cluster.advance("1m");
  expect((await run.get()).Unread).toEqual({ note: 2, other: 1 });
  const { Records } = await cluster.client.getTimeline(id);
  const unread = Records.filter(({ Status }) => Status === "unread").map(({ Name }) => Name);
  expect(unread.sort()).toEqual(["note", "note", "other"]);
});

test("a signal for a missing run is a finding until that run starts and gets it", async () => {
  const target = workflow("target", { version: 1, signals: { go: typed() } }, (p) => p.inbox("go"));
  const sender = workflow("sender", { version: 1 }, (p) => p.run("target/1").tell("go", "early"));
  quietWorker({ workflows: [target, sender] });
  await cluster.client.start(sender, null, { id: "1" });
  await cluster.advance("1h");
  const Error = expect.stringMatching(
    /from app:sender\/1 waits for the run app:target\/1, .* deleted within 167 h/,
  ) as unknown;
  expect((await cluster.client.listFindings()).Findings).toMatchObject([{ Kind: "undelivered", Error }]);
  expect(await (await cluster.client.start(target, null, { id: "1" })).result()).toBe("early");
  expect((await cluster.client.listFindings()).Findings).toEqual([]);
});

test.for(["tell", "startAndTell", "a workflow"])("a signal by %s wakes a run that new code moves", async (how) => {
  const first = workflow("plan", { version: 1 }, (p) => p.loop(null, (_, p) => p.sleep("365 days").then(() => null)));
  const options = { version: 2, migrate: true, signals: { stop: typed<string>() } } as const;
  const second = workflow("plan", options, (p) =>
    p.loop(null, async (_, p) => {
      const got = await p.select({ due: p.after("365 days"), stop: p.inbox("stop") });
      return got.tag === "stop" ? p.done(got.value) : null;
    }),
  );
  const sender = workflow("sender", { version: 1 }, (p) => p.run("plan/1").tell("stop", "moved"));
  const { client } = cluster;
  const old = quietWorker({ workflows: [first] });
  await client.start(first, null, { id: "1" });
  await cluster.advance("1m");
  const { Version } = await client.run("plan/1").get();
  await client.run("plan/1").tell("other", "no worker would move it");
  expect(await client.run("plan/1").get()).toMatchObject({ Version });
  old.kill();
  quietWorker({ workflows: [second, sender] });
  await cluster.advance("5m");
  if (how === "tell") await client.run("plan/1").tell("stop", "moved");
  else if (how === "startAndTell") await client.startAndTell(second, null, "stop", "moved", { id: "1" });
  else await client.start(sender, null);
  await cluster.advance("1m");
  expect(await client.run("plan/1").get()).toMatchObject({ Output: "moved" });
});

describe.for([[], [encrypted(new Uint8Array(16))]].map((codec) => ({ codec })))(
  "with $codec.length codecs, a client's signal for a missing run",
  ({ codec }) => {
    const target = workflow("target", { version: 1, signals: { go: typed() } }, async (p) => {
      const got = [];
      for (;;) {
        const r = await p.select({ go: p.inbox("go"), none: p.after("1s") });
        if (r.tag === "none") return got;
        got.push(r.value);
      }
    });
    const tell = (value: number, options: TellOptions = { ahead: true }) =>
      cluster.newClient({ codec }).run(target, "1").tell("go", value, options);
    async function received() {
      quietWorker({ workflows: [target], codec });
      const run = await cluster.newClient({ codec }).start(target, null, { id: "1" });
      return cluster.complete(run.result());
    }

    test("is refused with the name of the option", async () => {
      const message = expect.stringContaining('"ahead"') as unknown;
      expect(await failureOf(tell(1, {}))).toMatchObject({ code: "not_found", message });
      expect(await received()).toEqual([]);
    });

    test("waits for the start with `ahead`, and is stored once", async () => {
      for (const value of [1, 1, 2]) await tell(value, { ahead: true, requestId: String(value) });
      await cluster.advance("1h");
      expect((await cluster.client.listFindings()).Findings).toMatchObject([{ Kind: "undelivered" }]);
      expect(await received()).toEqual([1, 2]);
      expect((await cluster.client.listFindings()).Findings).toEqual([]);
      expect(await failureOf(tell(3))).toMatchObject({ code: "ended" });
    });

    test.for([
      ["6 days", [1, 2]],
      ["8 days", []],
    ] as const)("waits for the retention time after the last one: a start after %s gets %j", async ([time, got]) => {
      await tell(1);
      await cluster.advance("6 days");
      await tell(2);
      await cluster.advance(time);
      expect(await received()).toEqual(got);
    });
  },
);
