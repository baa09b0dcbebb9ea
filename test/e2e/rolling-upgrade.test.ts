/** The upgrade from a release and the way back, as docs/upgrades.md describes them, with real builds of both. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, onTestFailed, test } from "vitest";
import { createClient, type Fetch } from "../../sdk/client.js";
import { process as workflow, worker } from "../../sdk/sdk.js";
import { unless } from "../../sdk/values/errors.js";
import { needs } from "../needs.js";
import { waitFor } from "./harness.js";
import type { Command } from "./released/customer.js";
import { namespace, packersMax, tickEveryMs } from "./released/shop.js";
import { Site, type Version } from "./released/site.js";
import { agreedHash } from "./replicas.js";

const ids = ["n1", "n2", "n3"];
let site: Site;

describe.runIf(needs("openssl", "jq"))("a cluster of 0.2.0 with tokens and TLS", () => {
  beforeAll(() => startCluster("0.2.0"));
  afterAll(() => site.close());

  test("is refused by today's client, worker and command", async () => {
    const tooOld = { code: "node_too_old", message: expect.stringContaining("Upgrade all nodes first") as unknown };
    const newClient = () => createClient({ endpoints: site.endpoints });
    await expect(newClient().getRun("idle/1")).rejects.toMatchObject(tooOld);
    await expect(newClient().result("idle/1")).rejects.toMatchObject(tooOld);
    await expect(newClient().tell("idle/1", "words", "a")).rejects.toMatchObject(tooOld);
    await expect(newClient().subscribe("idle/1", "words").next()).rejects.toMatchObject(tooOld);
    await expect(newClient().events({ after: 0 }).next()).rejects.toMatchObject(tooOld);
    await expect(site.slct("today", "wait")).rejects.toMatchObject({ code: 70, stderr: tooOld.message });

    const warnings: string[] = [];
    const idle = workflow("idle", { version: 1 }, () => Promise.resolve());
    const running = worker({ processes: [idle], endpoints: site.endpoints, warn: (line) => void warnings.push(line) });
    await expect.poll(() => warnings, { timeout: 20_000 }).toContainEqual(tooOld.message);
    await running.stop();
  });

  test("is upgraded and rolled back under load, and each side effect happens once", { timeout: 600_000 }, async () => {
    const { old, today, customers, both, across, replaceWorker, expectEnd } = await startPrograms("0.2.0");
    // Today's programs run only while no node is of 0.2.0.
    customers.delete(today);
    await old.ask("schedule");
    // These runs wait during the whole upgrade.
    await old.ask("begin");
    for (const id of ids) await across(() => replaceNode(id, "today", { command: "0.3.0" }));
    customers.add(today);
    await today.ask("begin");
    await across(() => replaceWorker("today"));
    await across(() => replaceWorker("today"));
    await today.ask("schedule");
    await both("finish");
    await waitFor("batches in lines", () => today.ask("burst").then(hasServedLines));
    await site.slct("today", "backup", site.file("backup"));
    await site.slct("0.2.0", "restore", "--check", "--from", site.file("backup"));

    await both("beginWithoutLimits");
    expect(await statesForNewWorkers()).toContain("shop:slct.schedule/clock");
    const client = createClient({ endpoints: site.endpoints, namespace });
    const clear = async () => {
      await today.ask("unschedule");
      const left = await statesForNewWorkers();
      for (const id of left.match(/slct\.limit.+/g) ?? [])
        await client.deleteState(id, { force: true }).catch(unless("not_found"));
      return left;
    };
    await expect.poll(clear, { timeout: 60_000 }).toBe("");
    for await (const { ID } of client.states({ prefix: "tick/" })) await client.result(ID);
    const ticks = effectsOf("tick")
      .map((line) => Date.parse(line.slice(-24)))
      .sort();
    expect(ticks.length).toBeGreaterThan(1);
    expect(ticks, "the schedule has missed no time").toEqual(ticks.map((_, n) => (ticks[0] ?? 0) + n * tickEveryMs));
    await replaceWorker("0.2.0");
    await replaceWorker("0.2.0");
    await old.ask("schedule");
    await both("finish", "begin", "finish");
    customers.delete(today);
    await across(async () => {
      for (const id of ids) await replaceNode(id, "0.2.0");
    });
    await waitFor("a run of the new schedule", () => effectsOf("tick").length > ticks.length);
    await old.ask("unschedule");
    await expectEnd();
  });
});

describe.runIf(needs("openssl"))("a cluster of 0.3.0 with tokens and TLS", () => {
  beforeAll(() => startCluster("0.3.0"));
  afterAll(() => site.close());

  test("takes today's checkpoints and signals once, with lost answers and late copies", async () => {
    const checkpoints: (() => Promise<Response>)[] = [];
    const lateStatuses = new Set<number>();
    const seen = new Set<string>();
    const faulty: Fetch = async (url, init) => {
      const send = () => fetch(url, { ...init, signal: null });
      const [headers, body] = [new Headers(init.headers), typeof init.body === "string" ? init.body : ""];
      const isCheckpoint = headers.has("if-match") && !headers.has("request-id");
      const isSignal = url.includes("/select") && body.includes('"Make"');
      const answer = await fetch(url, init);
      if (!(isCheckpoint || isSignal) || !answer.ok || seen.has(body)) return answer;
      seen.add(body);
      if (isCheckpoint) for (const late of checkpoints.splice(0, 1, send)) lateStatuses.add((await late()).status);
      throw new TypeError("the answer is lost");
    };
    const client = createClient({ endpoints: site.endpoints, fetch: faulty });
    const steps: number[] = [];
    const counting = workflow("counting", { version: 1 }, async (p) => {
      for (const n of [1, 2, 3, 4]) await p.step("count", () => steps.push(n));
      return [await p.inbox("words"), await p.inbox("words")];
    });
    const run = await client.start(counting, null);
    for (const word of ["a", "b"]) await client.tell(run.id, "words", word);
    expect(seen.size, "signals with Make").toBe(2);
    const running = worker({ processes: [counting], client, lease: "1m", warn: () => undefined });
    expect(await client.result(run).finally(() => running.stop())).toEqual(["a", "b"]);
    expect(steps).toEqual([1, 2, 3, 4]);
    expect(lateStatuses).toContain(412);
    expect(lateStatuses).not.toContain(200);
  });

  test("is upgraded and rolled back under load, and each side effect happens once", { timeout: 600_000 }, async () => {
    const { old, both, across, replaceWorker, expectEnd } = await startPrograms("0.3.0");
    const replaceNodes = async (version: Version) => {
      for (const id of ids) await replaceNode(id, version);
    };
    await old.ask("schedule");
    // These runs wait during the upgrade and the way back.
    await both("begin");
    await across(() => replaceWorker("today").then(() => replaceNodes("today")));
    await across(() => replaceWorker("today"));
    await site.slct("today", "backup", site.file("backup"));
    await site.slct("0.3.0", "restore", "--check", "--from", site.file("backup"));
    await across(async () => {
      await replaceWorker("0.3.0");
      await replaceNodes("0.3.0");
      await replaceWorker("0.3.0");
    });
    await both("finish");
    const ticks = effectsOf("tick").length;
    await waitFor("a run of the schedule", () => effectsOf("tick").length > ticks);
    await old.ask("unschedule");
    await expectEnd();
  });
});

async function startCluster(version: Version): Promise<void> {
  site = await Site.open();
  await Promise.all(ids.map((id) => site.startNode(id, version)));
  const agreed = async () => (await site.cluster.call<{ ClusterVersion: number }>("/cluster")).body.ClusterVersion;
  await waitFor("cluster version 2", async () => (await agreed()) === 2);
}

/** Starts three workers and a customer of a release, and a customer of today. */
async function startPrograms(release: Version) {
  onTestFailed(() => console.error(site.output));
  // In cluster version 2, today's workers leave workflows with limits to those of a release.
  const [limited, ...workers] = await Promise.all([
    site.start("limited", release),
    site.start("worker", release),
    site.start("worker", release),
  ]);
  const [old, today] = await Promise.all([site.start("customer", release), site.start("customer", "today")]);
  /** The customers that get the commands of `both` and `across`. */
  const customers = new Set([old, today]);
  const both = async (...commands: Command[]) => {
    for (const command of commands) await Promise.all([...customers].map((one) => one.ask(command)));
  };
  /** Runs of every kind begin before the change and end after it. */
  const across = async (change: () => Promise<void>) => {
    await both("begin", "startLoad");
    await Promise.all([change(), (customers.has(today) ? today : old).ask("burst")]);
    await both("finish", "stopLoad");
  };
  const replaceWorker = async (version: Version) => {
    await workers.shift()?.stop();
    workers.push(await site.start("worker", version));
  };
  const expectEnd = async () => {
    await Promise.all([limited, ...workers].map((one) => one.stop()));
    expect((await site.cluster.call("/state?status=paused")).body).toMatchObject({ States: [] });
    expectEffects();
    await agreedHash(site.cluster);
  };
  return { old, today, customers, both, across, replaceWorker, expectEnd };
}

/** @param command the release of the command that waits for the node */
async function replaceNode(id: string, version: Version, { command } = { command: version }): Promise<void> {
  await site.cluster.kill(id, "SIGTERM");
  await site.startNode(id, version);
  // An alarm, such as that for replicas that differ, would make it fail.
  await site.slct(command, "wait", "--healthy");
}

async function hasServedLines(): Promise<boolean> {
  const pages = await Promise.all(ids.map((node) => site.cluster.call<string>("/metrics", { node })));
  return pages.some(({ body }) => /\/batch\/lines".*\} [1-9]/.test(body));
}

/** Runs the check of the manual. */
async function statesForNewWorkers(): Promise<string> {
  const page = readFileSync(new URL("../../docs/upgrades/from-0.2.0.md", import.meta.url), "utf8");
  const [, filter = ""] = /slct state ls -o json \| jq -r '([^']+)'/.exec(page) ?? [];
  const input = await site.slct("today", "state", "ls", "-o", "json");
  return execFileSync("jq", ["-r", filter], { input, encoding: "utf8" });
}

function linesOf(name: string): string[] {
  return readFileSync(site.file(name), "utf8").trimEnd().split("\n");
}

function effectsOf(...names: readonly string[]): string[] {
  return [...new Set(linesOf("effects"))].filter((line) => names.some((name) => line.startsWith(`${name} `)));
}

function expectEffects(): void {
  const numbers = effectsOf("ship").map((_, n) => `number ${n + 1}`);
  const all = linesOf("effects");
  expect([...new Set(all)].sort()).toEqual([...linesOf("expected"), ...numbers, ...effectsOf("tick")].sort());
  // Only an overloaded machine makes a worker lose a run. The step that it could not store may then run again.
  const repeated = all.filter((line, at) => all.indexOf(line) !== at);
  expect(repeated.length, repeated.join()).toBeLessThanOrEqual(site.output.match(/ was lost: /g)?.length ?? 0);
  let packers = 0;
  for (const line of effectsOf("enter", "leave")) {
    packers += line.startsWith("enter") ? 1 : -1;
    expect(packers, line).toBeLessThanOrEqual(packersMax);
  }
  const last = new Map<string, string>();
  for (const line of effectsOf("open", "close")) {
    const [verb = "", , tenant = ""] = line.split(" ");
    expect(verb, `${tenant} has one report at a time`).not.toBe(last.get(tenant));
    last.set(tenant, verb);
  }
}
