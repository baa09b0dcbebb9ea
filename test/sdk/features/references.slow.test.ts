/** A run that starts or asks another one gets the result of that very run, or the error `gone`. */
import { describe, expect, test } from "vitest";
import { encrypted, Failure, object, typed, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, listOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

type Code = (p: RunContext) => PromiseLike<unknown>;

let isDown = false;
const job = workflow("job", { version: 1 }, async (p, value: string) => {
  await p.step("work", () => (isDown ? Promise.reject(new Failure("it is down")) : null));
  return value;
});
const requests = { book: { input: typed<null>(), output: typed<string>() } };
const desk = workflow("desk", { version: 1, requests }, async (p, seat: string | null) => {
  await p.sleep("5s");
  const { reply } = await p.select({ book: p.request("book") });
  if (seat !== null) reply(seat);
});

async function begin(code: Code) {
  const main = workflow("main", { version: 1 }, code);
  const worker = quietWorker({ workflows: [main] });
  quietWorker({ workflows: [job, desk] });
  await cluster.client.start(main, null, { id: "1" });
  await cluster.untilQuiescent();
  return { main, worker };
}

/** Its output, the code of its error, or its status while it is open. */
async function outcome(): Promise<unknown> {
  await cluster.untilQuiescent();
  const { Output, Error, Status } = await cluster.client.run("main/1").get();
  return Output ?? Error?.Code ?? Status;
}

const restart = () => cluster.client.start(job, "later", { id: "1", ifEnded: "restart" });
const spawn = (p: RunContext) => p.spawn(job, "own", { id: "1" });
const go = (p: RunContext) => p.inbox("go");
const letGo = () => cluster.client.run("main/1").tell("go", null);

const waits = {
  "its handle": async (p) => {
    const child = spawn(p);
    await go(p);
    return child.result;
  },
  "its ID": async (p) => {
    const { id } = spawn(p);
    await go(p);
    return p.run(id).result();
  },
  "an ID in the loop state": (p) =>
    p.loop<string | null, unknown>(null, async (id, p) => {
      if (id === null) return spawn(p).id;
      await go(p);
      return p.done(await p.run(id).result());
    }),
} satisfies Record<string, Code>;

describe("a reference to a run", () => {
  useTestCluster();

  describe.for(Object.entries(waits))("a parent that awaits a child by %s", ([, code]) => {
    test.for([
      { existed: false, meanwhile: "retention", gets: "own" },
      { existed: true, meanwhile: "retention", gets: "own" },
      { existed: false, meanwhile: "a restart", gets: "gone" },
      { existed: true, meanwhile: "retention and a restart", gets: "gone" },
    ])("gets $gets after $meanwhile, if the child existed: $existed", async ({ existed, meanwhile, gets }) => {
      if (existed) await cluster.client.start(job, "own", { id: "1" });
      await begin(code);
      if (meanwhile.includes("retention")) {
        await cluster.advance("30 days");
        expect(await cluster.client.hasState("job/1")).toBe(false);
      }
      if (meanwhile.includes("restart")) await restart();
      await letGo();
      expect(await outcome()).toBe(gets);
    });
  });

  test("an ID means the later run once the parent has the result of its own", async () => {
    await begin(async (p) => {
      const own = await spawn(p).result;
      await go(p);
      return [own, await p.run("job/1").result()];
    });
    await restart();
    await letGo();
    expect(await outcome()).toEqual(["own", "later"]);
  });

  test("retention deletes a result when its parent is deleted too", async () => {
    await begin(waits["its handle"]);
    for (const id of ["job/1", "main/1"]) await cluster.client.deleteState(id, { force: true });
    await cluster.advance("30 days");
    expect(await listOf(cluster.client.channels({ prefix: "job/" }))).toEqual([]);
  });

  test("a wait by ID continues until that run starts", async () => {
    await begin((p) => p.run("job/1").result());
    expect(await outcome()).toBe("waiting");
    await restart();
    expect(await outcome()).toBe("later");
  });

  test.for([{}, { id: "1" }])("a retry continues the child %j, and its parent waits again", async (options) => {
    isDown = true;
    await begin((p) => p.call(job, "own", options));
    isDown = false;
    expect(await outcome()).toBe("failed");
    await cluster.client.run("main/1").retry();
    expect(await outcome()).toBe("own");
  });

  test("the retry of a parent whose child is gone leaves the later run alone, and names the way out", async () => {
    await begin(waits["its handle"]);
    isDown = true;
    await restart();
    await letGo();
    expect(await outcome()).toBe("gone");
    isDown = false;
    await expect(cluster.client.run("main/1").retry()).rejects.toThrow(/job\/1.*a later run has its ID.*"from"/);
    expect((await cluster.client.run("job/1").get()).Status).toBe("failed");
  });

  test("a codec changes nothing", async () => {
    const codec = encrypted(new Uint8Array(16));
    const client = cluster.newClient({ codec });
    const main = workflow("main", { version: 1 }, waits["its handle"]);
    quietWorker({ workflows: [main, job], codec });
    const run = await client.start(main, null, { id: "1" });
    await cluster.untilQuiescent();
    await client.start(job, "later", { id: "1", ifEnded: "restart" });
    await client.run(run.id).tell("go", null);
    await expect(cluster.complete(run.result())).rejects.toMatchObject({ code: "gone" });
  });

  test("a run that many have spawned takes further parents, and restarts", async () => {
    const main = workflow("main", { version: 1 }, waits["its handle"]);
    cluster.worker({ workflows: [main, job] });
    for (let id = 110; id > 0; id--) await cluster.client.start(main, null, { id: `${id}` });
    await cluster.untilQuiescent();
    await letGo();
    expect(await outcome()).toBe("own");
    expect(await restart()).toMatchObject({ created: true });
  });

  test.for([
    { seat: "seat 7", meanwhile: "a restart", gets: "seat 7" },
    { seat: "seat 7", meanwhile: "retention", gets: "seat 7" },
    { seat: null, meanwhile: "a restart", gets: "gone" },
    { seat: null, meanwhile: "retention", gets: "gone" },
    { seat: null, meanwhile: "nothing", gets: "ended" },
  ])("a caller whose worker misses the answer $seat and $meanwhile gets $gets", async ({ seat, meanwhile, gets }) => {
    await cluster.client.start(desk, seat, { id: "1" });
    const { main, worker } = await begin((p) => p.run(desk, "1").ask("book", null));
    worker.kill();
    await cluster.advance(meanwhile === "retention" ? "30 days" : "1m");
    if (meanwhile === "a restart") await cluster.client.start(desk, "seat 8", { id: "1", ifEnded: "restart" });
    quietWorker({ workflows: [main] });
    await cluster.advance("1m");
    expect(await outcome()).toBe(gets);
    if (gets !== "gone" || meanwhile !== "a restart") return;
    await cluster.client.run("main/1").retry();
    expect(await outcome()).toBe("seat 8");
  });

  test("a loop gives up the results and answers of its iterations, and a message does not refer to its object", async () => {
    const counter = object("counter", { version: 1 }, { initial: () => 0, handlers: { add: (o) => ++o.state } });
    quietWorker({ workflows: [...counter.workflows] });
    await cluster.client.start(counter.of("1").add, null as never);
    await cluster.client.start(desk, "seat 7", { id: "1" });
    await cluster.client.start(job, "own", { id: "1" });
    await begin((p) =>
      p.loop(true, async (isFirst, p) => {
        if (!isFirst) await go(p);
        await Promise.all([spawn(p).result, p.call(counter.of("1").add), p.run(desk, "1").ask("book", null)]);
        return false;
      }),
    );
    await cluster.advance("30 days");
    const left = (await listOf(cluster.client.channels())).map(({ Chan }) => Chan);
    expect(left.filter((chan) => !/^(main|counter)\//.test(chan))).toEqual([]);
    await cluster.client.run("counter/1").terminate();
    expect((await cluster.client.getChannel("counter/1/result")).Owners).not.toContain("main/1");
  });
});
