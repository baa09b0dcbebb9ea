/** Workflow code gets the same time and random numbers in every replay, and its I/O is refused. */
import { exec, execSync } from "node:child_process";
import { randomBytes, randomInt, randomUUID } from "node:crypto";
import { request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { runInThisContext } from "node:vm";
import { expect, test } from "vitest";
import { serve, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const quiet = { warn: () => undefined };

/** A function whose call sites are those of an installed package. */
const library = (call: string) =>
  runInThisContext(`() => ${call}`, { filename: "/app/node_modules/logger/index.js" }) as () => unknown;

const clocks: [string, () => unknown][] = [
  ["Date.now()", () => Date.now()],
  ["new Date()", () => new Date().getTime()],
  ["Temporal.Now.instant()", library("Temporal.Now.instant().epochMilliseconds")],
  ["Temporal.Now.zonedDateTimeISO()", library("Temporal.Now.zonedDateTimeISO('Asia/Tokyo').epochMilliseconds")],
];

test.each(clocks)("%s is p.now(), and the real time in a step", async (_, read) => {
  const { result } = await start(async (p) => {
    await p.sleep("400d");
    return [read() === p.now(), (await p.step("read", () => read() as number)) === p.now()];
  });
  expect(await cluster.complete(result(), { within: "500d" })).toEqual([true, false]);
});

test.each<[string, () => unknown]>([
  ["Math.random()", () => Math.random()],
  ["crypto.randomUUID()", () => crypto.randomUUID()],
  ["randomUUID of node:crypto", () => randomUUID()],
  ["randomUUIDv7", library("process.getBuiltinModule('crypto').randomUUIDv7()")],
  ["Date()", () => Date()],
  ["performance.now()", () => performance.now()],
  ["process.hrtime()", () => process.hrtime()],
  ["process.hrtime.bigint()", () => process.hrtime.bigint()],
  ["process.uptime()", () => process.uptime()],
])("%s gives each replay the same values, also in and beside a loop", async (_, read) => {
  const seen = new Map<string, Set<string>>();
  const note = (where: string) => seen.set(where, (seen.get(where) ?? new Set<string>()).add(String(read())));
  const { result } = await start(async (p) => {
    note("first");
    const loop = p.go((p) =>
      p.loop(0, async (n, p) => {
        await Promise.resolve();
        note(`iteration ${n}`);
        await p.sleep("1h");
        await p.sleep("1h");
        return n === 2 ? p.done() : n + 1;
      }),
    );
    await p.sleep("90m");
    note("beside");
    await loop;
    note("after");
    await p.sleep("1h");
  });
  await cluster.complete(result());
  expect([...seen.values()].map(({ size }) => size)).toEqual([1, 1, 1, 1, 1, 1]);
  // The first iteration begins at the time of the start.
  expect(new Set([...seen.values()].flatMap((values) => [...values])).size).toBeGreaterThanOrEqual(5);
});

test("two runs draw different numbers, and a draw does not change those of p.random", async () => {
  const drawing = workflow("draw", { version: 1 }, (p) => Promise.resolve([Math.random(), Math.random(), p.random()]));
  cluster.worker({ workflows: [drawing] });
  const draw = async () => (await cluster.client.start(drawing, null)).result();
  expect(new Set([...(await draw()), ...(await draw())]).size).toBe(6);
});

test.each<[string, () => unknown]>([
  ["fetch()", () => fetch("data:,")],
  ["fetch()", library("fetch('data:,')")],
  ["http.request()", () => request("data:,")],
  ["child_process.execSync()", () => execSync("true")],
  ["setTimeout()", () => [1].map(() => setTimeout(() => undefined))],
  ["setInterval()", () => setInterval(() => undefined)],
  ["crypto.randomBytes()", () => randomBytes(8)],
  ["crypto.randomInt()", () => randomInt(9)],
  ["crypto.getRandomValues()", library("crypto.getRandomValues(new Uint8Array(8))")],
  ["no operation of p", () => sleep(1)],
])("%s pauses the run before its next step, even in a catch", async (cause, call) => {
  const steps: string[] = [];
  const { id } = await start(async (p) => {
    await p.step("before", () => void steps.push("before"));
    try {
      await call();
    } finally {
      await p.step("after", () => void steps.push("after"));
    }
  }, quiet);
  await cluster.advance("1m");
  await cluster.complete(cluster.client.run(id).resume());
  await cluster.advance("1m");
  const { Status, Problem } = await cluster.client.run(id).get();
  expect([Status, steps]).toEqual(["paused", ["before"]]);
  expect(Problem?.Message).toContain(cause);
  expect(Problem?.Message).toMatch(/guard.slow.test.ts:\d+/);
});

test("a library may set a timer for itself, and a logger may do anything", async () => {
  const write = () => void [randomBytes(1), clearTimeout(setTimeout(() => undefined))];
  const logger = { debug: write, info: write, warn: write, error: write };
  const flush = library("clearTimeout(setTimeout(() => undefined))");
  const { result } = await start((p) => Promise.resolve(void [flush(), p.log.info("done")]), { logger });
  expect(await result()).toBeUndefined();
});

test("without the guard, code has the real clock and may await a timer", async () => {
  const { result } = await start((p) => sleep(1).then(() => Date.now() === p.now()), { guard: "off" });
  expect(await result()).toBe(false);
});

test("outside of a turn the functions work as ever", async () => {
  expect(await promisify(randomBytes)(4)).toHaveLength(4);
  expect(Object.keys(process.getBuiltinModule("crypto"))).toContain("randomUUID");
});

test("a worker and serve refuse a workflow whose step changes its variable, unless the guard is off", () => {
  const sum = workflow("sum", { version: 1 }, async (p: RunContext) => {
    let total = 0;
    await p.step("add", () => void (total += 5));
    return total;
  });
  const refusal = 'workflow sum: "total" is changed in a step';
  expect(() => cluster.worker({ workflows: [sum] })).toThrow(refusal);
  expect(() => serve({ workflows: [sum], client: cluster.client, unsigned: true })).toThrow(refusal);
  cluster.worker({ workflows: [sum], guard: "off" });
});

test("a replaced function keeps its form for promisify", async () => {
  expect(await promisify(exec)("echo a")).toEqual({ stdout: "a\n", stderr: "" });
});
