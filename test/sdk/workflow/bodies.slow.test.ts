/** A body waits for the work that it has begun, and a wait that it leaves behind is refused. */
import { describe, expect, test } from "vitest";
import { activity, Failure, implement, object, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type Code = (p: RunContext) => unknown;

let did: string[];
const step = (p: RunContext, name: string) => p.step(name, () => void did.push(name));
const fail = (p: RunContext) =>
  p.step("fail", () => {
    throw new Failure("declined");
  });
const down = (p: RunContext) => p.step("down", () => JSON.parse("{") as null);
const mail = activity<null, null>("post", "mail");
const idle = workflow("idle", { version: 1 }, (p) => p.sleep("1d"));

/** Each kind of body executes `code`. The step `after` follows its end. */
const bodies: Record<string, (code: Code) => Code> = {
  scope: (code) => (p) => p.scope(async (p) => await code(p), { timeout: "1d" }),
  branch: (code) => (p) => p.go(async (p) => await code(p)),
  item: (code) => (p) => p.map([1], async (_, p) => await code(p)),
  iteration: (code) => (p) => p.loop(0, async (_, p) => p.done(await code(p))),
};

describe.for([0, 10])("with %i cached runs", (cached) => {
  async function play(code: Code, signalAfter?: string) {
    did = [];
    const job = workflow("job", { version: 1 }, async (p) => await code(p));
    const handlers = { handle: async (p: RunContext) => await code(p) };
    const box = object("box", { version: 1 }, { initial: () => 0, handlers });
    const activities = [implement(mail, () => (did.push("mail"), null))];
    quietWorker({ workflows: [job, idle, ...box.workflows], activities, cached });
    const run = await cluster.client.start(signalAfter === "message" ? box.of("a").handle : job, null as never);
    if (signalAfter && signalAfter !== "message") {
      await cluster.advance(signalAfter);
      await cluster.client.run(run.id).tell("go", "yes");
    }
    await cluster.advance("3h");
    const { Status, Problem, Error, Output } = await run.get();
    return { Status, did, said: Problem?.Message ?? Error?.Message ?? Output };
  }
  const thenStep = (code: Code) => async (p: RunContext) => {
    await code(p);
    await p.sleep("1m");
    await step(p, "after");
    await p.sleep("1m");
  };

  const unawaited: [string, Code, string[]][] = [
    ["steps", (p) => ["a", "b"].forEach((name) => void step(p, name)), ["a", "b"]],
    ["a chain", (p) => void step(p, "a").then(() => step(p, "b")), ["a", "b"]],
    ["a call", (p) => void p.call(mail, null), ["mail"]],
    ["a map", (p) => void p.map(["a", "b"], (name, p) => step(p, name), { concurrency: 1 }), ["a", "b"]],
    ["the rest of a pool", (p) => Promise.race([step(p, "a"), p.call(mail, null)]), ["a", "mail"]],
    ["a step beside a branch", (p) => void [p.go((p) => p.sleep("1d")), step(p, "a")], ["a"]],
  ];

  test.for(unawaited)("a run and a handler wait for %s", async ([, code, effects]) => {
    expect(await play(code)).toMatchObject({ Status: "completed", did: effects });
  });

  test("the handler of an object waits before it replies, and fails its message", async () => {
    const code: Code = (p) => void step(p, "a").then(() => fail(p));
    expect(await play(code, "message")).toEqual({ Status: "failed", did: ["a"], said: "declined" });
  });

  describe.for(Object.entries(bodies))("a %s", ([, within]) => {
    test.for(unawaited)("waits for %s", async ([, code, effects]) => {
      expect(await play(thenStep(within(code)))).toMatchObject({ Status: "completed", did: [...effects, "after"] });
    });

    test("throws the error that nothing has caught", async () => {
      const code = within((p) => void fail(p));
      const catching: Code = (p) => (code(p) as Promise<unknown>).catch((error: Error) => `caught ${error.message}`);
      expect(await play(catching)).toMatchObject({ Status: "completed", said: "caught declined" });
    });

    test("is refused if one of its functions waits for a timer", async () => {
      const code = within((p) => void p.sleep("1h").then(() => step(p, "a")));
      expect(await play(thenStep(code))).toMatchObject({ Status: "paused", did: [] });
    });
  });

  test.for<[string, Code, RegExp]>([
    ["a receive", (p) => void p.inbox("go").then(() => step(p, "a")), /one of its functions waits for "recv/],
    ["a send", (p) => void p.send("jobs", 1), /nothing is sent/],
    ["a step that comes too late", (p) => void later().then(() => step(p, "a")), /nothing awaits/],
    [
      "a Failure that comes too late",
      () => void later().then(() => Promise.reject(new Failure("no"))),
      /Nothing awaits/,
    ],
    ["a bug", (p) => [void later().then(() => JSON.parse("{") as null), p.sleep("1d")][1], /SyntaxError/],
    ["a race of a function", (p) => Promise.race([p.inbox("go").then(String), p.sleep("1m")]), /only operations/],
    ["a Promise.any of a function", (p) => Promise.any([(async () => await p.sleep("1h"))()]), /only operations/],
    [
      "a receive beside a branch that has lost",
      async (p) => [await Promise.race([p.go((p) => p.inbox("go")), p.sleep("1m")]), await p.inbox("go")],
      /takes the value/,
    ],
  ])("%s pauses the run, and names its line", async ([, code, message]) => {
    const { said, ...end } = await play(code);
    expect(end).toEqual({ Status: "paused", did: [] });
    expect(said).toMatch(message);
    expect(said).toMatch(/bodies.slow.test.ts:\d+/);
  });

  test("a compensation that leaves a timer behind pauses the run", async () => {
    const code: Code = (p) => {
      p.defer(() => Promise.resolve(void p.sleep("1h").then(() => step(p, "refund"))));
      return fail(p);
    };
    expect(await play(code)).toMatchObject({ Status: "paused", did: [] });
  });

  test.for<[string, Code]>([
    ["a branch", (p) => void p.go(() => p.sleep("1d"))],
    ["an error that is caught", (p) => void fail(p).catch(() => undefined)],
    [
      "an error that is caught later",
      async (p) => {
        const failing = fail(p);
        await p.sleep("1m");
        await failing.catch(String);
      },
    ],
    ["the losers of a race", (p) => Promise.race([step(p, "a"), p.sleep("1d"), p.after("1d"), p.inbox("go")])],
    [
      "work that has lost against a timer",
      (p) => Promise.race([p.call(idle, null), down(p), p.scope(down), p.sleep("1m")]),
    ],
    ["the rest of a failed Promise.all", (p) => Promise.all([fail(p), p.sleep("1d"), p.inbox("go")]).catch(String)],
    ["a race that ends within its turn", () => Promise.race([later(), Promise.resolve()])],
  ])("%s does not keep the run open", async ([, code]) => {
    expect(await play(code)).toMatchObject({ Status: "completed" });
  });

  test.for([
    [false, "paused"],
    [true, "completed"],
  ] as const)("a branch takes a signal after it has lost. Awaited again: %s", async ([isAwaited, Status]) => {
    const code: Code = async (p) => {
      const decision = p.go((p) => p.inbox("go"));
      await Promise.race([decision, p.sleep("1m")]);
      await p.sleep("2h");
      if (isAwaited) await decision;
      await p.select({ next: p.inbox("go"), late: p.after("1m") });
    };
    expect(await play(code, "1h")).toMatchObject({ Status });
  });

  test("a receive that has lost a race leaves its signal to the next one", async () => {
    const code: Code = async (p) => (await Promise.race([p.inbox("go"), p.sleep("1m")])) ?? (await p.inbox("go"));
    expect(await play(code, "1h")).toMatchObject({ said: "yes" });
  });

  test.for<[string, Code]>([
    ["another branch", (p) => p.go((p) => p.sleep("1h"))],
    ["a timer", (p) => p.sleep("1h")],
    ["a call", (p) => p.call(idle, null)],
    ["a step in backoff", down],
  ])("the Failure of a branch is thrown at the wait for %s", async ([, wait]) => {
    const code: Code = async (p) => {
      const hotel = p.go((p) => p.sleep("1m").then(() => fail(p)));
      try {
        await wait(p);
        await hotel;
      } catch (error) {
        await p.sleep("1m");
        return `caught ${(error as Error).message}`;
      }
      return "booked";
    };
    expect(await play(code)).toMatchObject({ Status: "completed", said: "caught declined" });
  });
});

/** Resolves after a body that awaits nothing has returned. */
async function later(): Promise<void> {
  for (let n = 0; n < 50; n++) await Promise.resolve();
}
