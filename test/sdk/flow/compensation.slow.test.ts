/**
 * A flow that fails or is aborted compensates every step that has begun, and always ends.
 */
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { activity, Failure, flow, implement, workflow, step } from "../../../sdk/sdk.ts";
import type { ActivityContext, FlowCallOptions, Json, StepInput } from "../../../sdk/sdk.ts";
import { failureOf } from "../cluster-fixture.ts";
import { byHand, done, Workshop } from "./workshop.ts";

let shop: Workshop;
beforeEach(() => {
  shop = new Workshop();
});
afterEach(() => shop.cluster.close());

/** A service over HTTP that notes what it is asked, as `POST /path`. */
function service(respond: (path: string) => Response | Error): FlowCallOptions {
  const fetch: FlowCallOptions["fetch"] = (url, { redirect }) => {
    const { pathname } = new URL(url);
    shop.log.push(pathname);
    const response = respond(pathname);
    const isFollowed = redirect !== "manual" && response instanceof Response && response.status === 302;
    return response instanceof Error
      ? Promise.reject(response)
      : Promise.resolve(isFollowed ? new Response() : response);
  };
  return { fetch, allow: ["shop.example"] };
}

/** A step by HTTP with a compensation. */
function post(path: string, attempts = 1) {
  const uri = `https://shop.example/${path}`;
  return step(path, { endpoint: { uri, retry: { attempts } }, compensate: "https://shop.example/compensate" });
}

describe("a step that has failed is compensated", () => {
  test.each([
    ["its response was lost", () => new TypeError("socket hang up"), "unknown"],
    ["the server broke", () => new Response("oops", { status: 500 }), "unknown"],
    ["it was redirected", () => new Response("", { status: 302 }), "unknown"],
    ["its response is too large", () => new Response("x".repeat(1024 * 1024 + 1)), "unknown"],
    ["it was refused", () => new Response("no", { status: 409 }), undefined],
  ])("if %s: %#", async (_, respond, effect) => {
    shop.serve(service((path) => (path === "/compensate" ? Response.json(null) : respond())));
    const id = await shop.all.execute(flow("f", [post("charge", 2)]));
    expect((await shop.cluster.complete(failureOf(shop.all.result(id)))).code).toBe("step_failed");
    expect(shop.log.filter((one) => one === "/compensate").length).toBe(effect ? 1 : 0);
    expect((await shop.all.status(id)).effects).toEqual(effect ? { charge: "undone" } : {});
  });

  test("if a bug came after its effect, or it took too long", async () => {
    const failing = (name: string, run: (input: StepInput, a: ActivityContext) => unknown) => {
      const one = activity<StepInput, unknown>("bad", name, { timeout: "1m", retry: { attempts: 1 } });
      return [step(name, { endpoint: one, compensate: "work.compensate" }), implement(one, run)] as const;
    };
    const all = [
      failing("bug", () => {
        throw new TypeError("a bug");
      }),
      failing("late", (_, a) => a.pending()),
      failing("refused", () => {
        throw new Failure("no");
      }),
    ];
    shop.serve({ activities: all.map(([, one]) => one) });
    for (const [one] of all) {
      const id = await shop.all.execute(flow("f", [one]));
      expect((await shop.cluster.complete(failureOf(shop.all.result(id)))).code).toBe("step_failed");
    }
    expect(shop.log).toEqual(["compensate bug: undefined", "compensate late: undefined"]);
  });

  test("at once if its fallback takes over", async () => {
    const lost = step("a", { endpoint: "https://shop.example/a", compensate: "work.compensate", fallback: "b" });
    shop.serve(service(() => new Response("", { status: 302 })));
    const id = await shop.all.execute(flow("f", [lost, byHand("b"), done("c", { requires: ["a"] })]));
    await shop.cluster.untilQuiescent();
    expect(shop.log.sort()).toEqual(["/a", "b", "compensate a: undefined"]);
    await shop.end("b");
    expect(await shop.bodies(id)).toEqual({ c: "c done" });
    expect(await shop.all.status(id)).toMatchObject({
      steps: { a: "failure", b: "success" },
      effects: { a: "undone", b: "done", c: "done" },
    });
  });
});

describe("a flow ends", () => {
  test("after what a cancelled step still does, so that nothing before it is compensated too early", async () => {
    const child = workflow<StepInput>("child", { version: 1 }, async (p) => {
      p.defer(async () => {
        await p.sleep("10s");
        await p.step("clean up", () => void shop.log.push("child has cleaned up"));
      });
      await p.sleep("1h");
    });
    shop.serve({ workflows: [child] });
    const steps = [done("a"), step("b", { endpoint: child, requires: ["a"] }), done("c", { requires: ["a"] })];
    const id = await shop.all.execute(flow("f", steps), { bad: "c" });
    expect((await shop.cluster.complete(failureOf(shop.all.result(id)))).code).toBe("step_failed");
    expect(shop.log).toEqual(["a", "c", "child has cleaned up", 'compensate a: "a done"']);
  });

  test("when it is aborted, also if the run of a step is paused", async () => {
    const broken = workflow<StepInput, never>("broken", { version: 1 }, () => Promise.reject(new TypeError("a bug")));
    shop.serve({ workflows: [broken] });
    const b = step("b", { endpoint: broken, compensate: "work.compensate", requires: ["a"] });
    const id = await shop.all.execute(flow("f", [done("a"), b]));
    await shop.cluster.advance("1h");
    expect(await shop.all.abort(id)).toBe(true);
    await shop.cluster.advance("1m");
    expect((await failureOf(shop.all.result(id, { wait: 0 }))).code).toBe("aborted");
    expect(shop.log).toEqual(["a", "compensate b: undefined", 'compensate a: "a done"']);
  });

  test("with the long integer that a step has passed on", async () => {
    const pass = activity<StepInput, unknown>("big", "pass");
    const activities = [implement(pass, ({ responses }) => responses["book"]?.body)];
    shop.serve({ ...service(() => new Response('{"id": 1234567890123456789}')), activities });
    const id = await shop.all.execute(flow("f", [post("book"), step("b", { endpoint: pass, requires: ["book"] })]));
    expect(await shop.cluster.complete(shop.all.result(id))).toMatchObject({
      b: { body: { text: '{"id":1234567890123456789}' } },
    });
  });

  test("if a step cannot be given the response before it", async () => {
    shop.serve(service(() => new Response("[".repeat(70) + "]".repeat(70))));
    const steps = [post("book"), done("pack", { requires: ["book"] })];
    const id = await shop.all.execute(flow("f", steps));
    expect(await shop.cluster.complete(failureOf(shop.all.result(id)))).toMatchObject({
      details: { Step: "pack", Error: { code: "not_durable" } },
    });
    expect(shop.log).toEqual(["/book", "/compensate"]);
  });

  test("not if an activity returns more than a state holds, because that pauses its task", async () => {
    const run = () => "x".repeat(2_100_000);
    const odd = activity<StepInput, Json>("big", "odd");
    shop.serve({ activities: [implement(odd, run)], warn: () => undefined });
    const b = step("b", { endpoint: odd, compensate: "work.compensate", requires: ["a"] });
    await shop.all.execute(flow("f", [done("a"), b]));
    await shop.cluster.advance("1h");
    expect((await shop.cluster.client.listRuns({ type: "big" })).Runs).toMatchObject([{ Status: "paused" }]);
    expect(shop.log).toEqual(["a"]);
  });

  test("with `aborted` if it was aborted before it began, and until then takes no commands", async () => {
    shop.serve();
    const id = await shop.all.execute(flow("f", [done("a")]), null, { startAt: shop.cluster.time.now() + 60_000 });
    expect((await failureOf(shop.all.suspend(id))).code).toBe("not_begun");
    await shop.all.abort(id, "too expensive");
    expect(await failureOf(shop.all.result(id))).toMatchObject({ code: "aborted", message: "too expensive" });
    expect(shop.log).toEqual([]);
  });
});

describe("large responses", () => {
  const size = 900_000;
  /** Of the size of each state. */
  const warn = () => undefined;
  const page = activity<StepInput, string>("big", "page");
  const pages = [1, 2, 3, 4, 5].map((n) =>
    step(`s${n}`, { endpoint: page, compensate: "big.compensate", requires: n > 1 ? [`s${n - 1}`] : [] }),
  );
  const activities = [
    implement(page, ({ responses }) => `${Object.values(responses).length}`.repeat(size)),
    implement(activity<StepInput>("big", "compensate"), ({ step, response }) => {
      shop.log.push(`compensate ${step}: ${(response?.body as string).length}`);
    }),
  ];

  test("may add up to more than a state holds", async () => {
    shop.serve({ activities, warn });
    const id = await shop.all.execute(flow("f", pages));
    expect(await shop.bodies(id)).toEqual({ s5: "1".repeat(size) });
    const failing = await shop.all.execute(flow("f", [...pages, done("x", { requires: ["s5"] })]), { bad: "x" });
    expect((await failureOf(shop.all.result(failing))).code).toBe("step_failed");
    expect(shop.log).toEqual(["x", ...[5, 4, 3, 2, 1].map((n) => `compensate s${n}: ${size}`)]);
  });

  test("are kept as long as the flow runs", async () => {
    shop.serve({ activities, warn });
    const [first = done("s1")] = pages;
    const last = step("last", { endpoint: page, requires: ["s1", "b"] });
    const id = await shop.all.execute(flow("f", [first, byHand("b", { requires: ["s1"] }), last]));
    await shop.cluster.advance("30 days");
    await expect(shop.cluster.client.getState(`flow.step/${id.slice(5)}/s1`)).rejects.toMatchObject({
      code: "not_found",
    });
    await shop.end("b");
    expect(await shop.bodies(id)).toEqual({ last: "2".repeat(size) });
  });

  test("of the last steps are the result, which has a limit", async () => {
    shop.serve({ activities, warn });
    const wide = pages.slice(0, 3).map((one) => ({ ...one, requires: [] }));
    const id = await shop.all.execute(flow("f", wide));
    expect((await failureOf(shop.all.result(id))).code).toBe("too_large");
    expect(shop.log.sort()).toEqual([1, 2, 3].map((n) => `compensate s${n}: ${size}`));
  });
});

describe("a suspended flow", () => {
  test("compensates nothing until it is resumed or aborted", async () => {
    shop.serve();
    const id = await shop.all.execute(flow("f", [done("a"), byHand("b", { requires: ["a"] })]));
    await shop.cluster.untilQuiescent();
    await shop.all.suspend(id);
    await shop.cluster.client.reject(shop.open.get("b")?.token ?? "", new Failure("no"));
    await shop.cluster.advance("1h");
    expect(await shop.all.status(id)).toMatchObject({ status: "suspend", steps: { b: "failure" } });
    expect(shop.log).toEqual(["a", "b"]);
    await shop.all.abort(id);
    expect((await failureOf(shop.all.result(id))).code).toBe("aborted");
    expect(shop.log).toEqual(["a", "b", 'compensate a: "a done"']);
  });

  test("loses a step with its fallback", async () => {
    shop.serve();
    const id = await shop.all.execute(
      flow("f", [byHand("a"), done("b", { requires: ["a"], fallback: "c" }), done("c", { fallback: "d" }), done("d")]),
    );
    await shop.cluster.untilQuiescent();
    await shop.all.removeSteps(id, ["b"]);
    await shop.end("a");
    expect(await shop.bodies(id)).toEqual({ a: "a done" });
    expect(shop.log).toEqual(["a"]);
  });
});
