/** Each wait that cannot end has the problem `stuck`, and no other wait has. */
import { expect, test } from "vitest";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import { object, typed, workflow, type ObjectContext, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;

/** The message of the problem. The client has a namespace, which it must not show. */
async function stuck(id: string): Promise<string | undefined> {
  const { Problem } = await cluster.client.run(id).get();
  expect(Problem?.Code ?? "stuck").toBe("stuck");
  return Problem?.Message;
}

const buggy = workflow("buggy", { version: 1 }, () => Promise.reject(new TypeError("oops")));
const patient = workflow("patient", { version: 1, signals: { go: typed() } }, (p) => p.inbox("go"));
const middle = workflow("middle", { version: 1 }, (p) => p.call(buggy, null, { id: "1" }));
const requests = { price: { input: typed<null>(), output: typed<number>() } };
const forgetful = workflow("forgetful", { version: 1, requests }, async (p) => {
  await p.request("price");
  await p.sleep("1000 days");
});

test.for<[string, Code, RegExp | undefined]>([
  ["a missing run", (p) => p.run("nobody/1").result(), /^Waits for the result of nobody\/1, which does not exist\.$/],
  [
    "a paused grandchild",
    (p) => p.call(middle, null, { id: "1" }),
    /^Waits for the result of middle\/1, which waits for the result of buggy\/1, which is paused: .*oops/,
  ],
  [
    "a paused child beside a healthy one",
    (p) => Promise.all([p.call(patient, null), p.call(buggy, null, { id: "1" })]),
    /^Waits for the result of buggy\/1, which is paused/,
  ],
  [
    "a request without an answer",
    (p) => p.run(p.spawn(forgetful, null, { id: "1" }).id).ask("price", null),
    /^Waits for the reply of forgetful\/1, which has taken the request/,
  ],
  [
    "a missing run that never takes a request",
    (p) => p.run(forgetful, "2").ask("price", null, { wait: Infinity }),
    /forgetful\/2, which does not exist/,
  ],
  ["a signal", (p) => p.inbox("go"), undefined],
  ["a promise", (p) => p.promise(), undefined],
  ["a child that waits for a signal", (p) => p.call(patient, null), undefined],
  ["a missing run or a timer", (p) => p.select({ a: p.run("nobody/1").result(), b: p.after("1 day") }), undefined],
  ["a missing run or a signal", (p) => p.select({ a: p.run("nobody/1").result(), b: p.inbox("go") }), undefined],
])("a wait for %s", async ([, code, message]) => {
  const main = workflow("main", { version: 1 }, code);
  quietWorker({ workflows: [main, buggy, patient, middle, forgetful] });
  await cluster.client.start(main, null, { id: "1" });
  await cluster.advance("1h");
  expect(await stuck("main/1")).toEqual(message && expect.stringMatching(message));
});

test.for<[string, Code, boolean]>([
  ["nothing else", () => Promise.resolve(), true],
  ["signals in a branch", (p) => p.inbox("note"), true],
  ["a timer in a branch", (p) => p.sleep("1 day"), false],
])("runs take two places in opposite orders, and wait for %s", async ([, beside, isStuck]) => {
  const main = workflow("main", { version: 1 }, async (p, limits: string[]) => {
    void p.go(beside);
    for (const limit of limits) {
      await p.take(limit);
      await p.sleep("1s");
    }
  });
  for (const limit of ["a", "b"]) await cluster.client.putLimit(limit, 1);
  quietWorker({ workflows: [main] });
  await cluster.client.start(main, ["a", "b"], { id: "1" });
  await cluster.client.start(main, ["b", "a"], { id: "2" });
  await cluster.advance("1h");
  const deadlock = "a place that is held by main/2, which waits for a place that is held by main/1";
  expect(await stuck("main/1")).toBe(isStuck ? `Waits for ${deadlock}. No timer ends this deadlock.` : undefined);
});

test.for([1, 25])("a child waits at the limit that its %i callers fill", async (limit) => {
  const options = { version: 1, concurrency: { name: "shared", limit } };
  const child = workflow("child", options, () => Promise.resolve());
  const parent = workflow("parent", options, (p) => p.sleep("1m").then(() => p.call(child, null, { id: p.info.key })));
  quietWorker({ workflows: [parent, child] });
  for (let id = 1; id <= limit; id++) await cluster.client.start(parent, null, { id: `${id}` });
  await cluster.advance("1h");
  for (const id of ["parent/1", "child/1"]) expect(await stuck(id)).toMatch(/No timer ends this deadlock/);
});

test("two objects call each other", async () => {
  const handlers = {
    ping: () => "pong",
    visit: async (o: ObjectContext<null>, other: string): Promise<unknown> => {
      await o.sleep("1s");
      return o.call(host.of(other).ping, undefined);
    },
  };
  const host = object("host", { version: 1 }, { initial: () => null, handlers });
  quietWorker({ workflows: host.workflows });
  const message = await cluster.client.start(host.of("a").visit, "b");
  await cluster.client.start(host.of("b").visit, "a");
  await cluster.advance("1h");
  for (const id of ["host/a", message.id]) expect(await stuck(id)).toMatch(/its turn at host\/b, .* this deadlock/);
});

test("messages wait behind one for an unknown handler, until a worker has it", async () => {
  const old = object("cart", { version: 1 }, { initial: () => 0, handlers: { add: () => 1 } });
  const cart = object("cart", { version: 2 }, { initial: () => 0, handlers: { add: () => 1, clear: () => 0 } });
  quietWorker({ workflows: old.workflows });
  await (await cluster.client.start(old.of("a").add, undefined)).result();
  await cluster.client.start(cart.of("a").clear, undefined);
  const later = await cluster.client.start(old.of("a").add, undefined);
  await cluster.advance("1m");
  expect(await stuck(later.id)).toMatch(
    /^Waits for its turn at cart\/a, which needs a newer worker: .* no handler clear/,
  );
  quietWorker({ workflows: cart.workflows });
  await cluster.advance("1m");
  expect(await later.result({ wait: 0 })).toBe(1);
});

test.for([
  ["skip", true],
  ["queue", true],
  ["allow", false],
] as const)("a schedule with the overlap %s has a paused run", async ([overlap, isStuck]) => {
  quietWorker({ workflows: [buggy, ...scheduler.workflows] });
  await schedules(cluster.client).set("hourly", buggy, null, { every: "1h", overlap });
  await cluster.advance("200m");
  const message = expect.stringMatching(/^Waits for the end of buggy\/hourly-.*, which is paused/) as unknown;
  expect(await stuck("slct.schedule/hourly")).toEqual(isStuck ? message : undefined);
  const findings = (await cluster.client.listFindings()).Findings.filter(({ Kind }) => Kind === "stuck");
  expect(findings).toMatchObject(isStuck ? [{ Error: message }] : []);
});
