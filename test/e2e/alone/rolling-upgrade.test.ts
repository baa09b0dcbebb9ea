/** The upgrade from a release and the way back, as docs/upgrades.md describes them, with real builds of both. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { createClient, type Fetch } from "../../../sdk/client.js";
import { process as workflow, worker } from "../../../sdk/sdk.js";
import { ignoring } from "../../../sdk/values/errors.js";
import { needs } from "../../needs.js";
import { waitFor } from "../harness.js";
import { effectsOf, expectAllTicks } from "../released/effects.js";
import { namespace } from "../released/shop.js";
import type { Site, Version } from "../released/site.js";
import { ids, replaceNode, startCluster, startPrograms } from "../released/upgrade.js";

let site: Site;

describe.runIf(needs("openssl", "jq"))("a cluster of 0.2.0 with tokens and TLS", () => {
  beforeAll(async () => void (site = await startCluster("0.2.0")));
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
    const { old, today, customers, both, across, replaceWorker, expectEnd } = await startPrograms(site, "0.2.0");
    // Today's programs run only while no node is of 0.2.0.
    customers.delete(today);
    await old.ask("schedule");
    // These runs wait during the whole upgrade.
    await old.ask("begin");
    for (const id of ids) await across(() => replaceNode(site, id, "today", { command: "0.3.0" }));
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
        await client.deleteState(id, { force: true }).catch(ignoring("not_found"));
      return left;
    };
    await expect.poll(clear, { timeout: 60_000 }).toBe("");
    const ticks = await expectAllTicks(site);
    await replaceWorker("0.2.0");
    await replaceWorker("0.2.0");
    await old.ask("schedule");
    await both("finish", "begin", "finish");
    customers.delete(today);
    await across(async () => {
      for (const id of ids) await replaceNode(site, id, "0.2.0");
    });
    await waitFor("a run of the new schedule", () => effectsOf(site, "tick").length > ticks);
    await old.ask("unschedule");
    await expectEnd();
  });
});

describe.runIf(needs("openssl"))("a cluster of 0.3.0 with tokens and TLS", () => {
  beforeAll(async () => void (site = await startCluster("0.3.0")));
  afterAll(() => site.close());

  test("takes today's checkpoints and signals once, with lost responses and late copies", async () => {
    const checkpoints: (() => Promise<Response>)[] = [];
    const lateStatuses = new Set<number>();
    const seen = new Set<string>();
    const faulty: Fetch = async (url, init) => {
      const send = () => fetch(url, { ...init, signal: null });
      const [headers, body] = [new Headers(init.headers), typeof init.body === "string" ? init.body : ""];
      const isCheckpoint = headers.has("if-match") && !headers.has("request-id");
      const isSignal = url.includes("/select") && body.includes('"Make"');
      const response = await fetch(url, init);
      if (!(isCheckpoint || isSignal) || !response.ok || seen.has(body)) return response;
      seen.add(body);
      if (isCheckpoint) for (const late of checkpoints.splice(0, 1, send)) lateStatuses.add((await late()).status);
      throw new TypeError("the response is lost");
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
});

describe.runIf(needs("openssl", "python3.11"))("a cluster of 0.4.0 with tokens and TLS", () => {
  beforeAll(async () => {
    site = await startCluster("0.4.0", { clusterVersionMax: 3, hasSupport: true });
  });
  afterAll(() => site.close());

  test("is upgraded and rolled back under load, and each side effect happens once", { timeout: 600_000 }, async () => {
    // The Python worker stays at its release.
    const python = site.startPython("0.4.0");
    const { old, both, across, replaceWorker, expectEnd } = await startPrograms(site, "0.4.0");
    const replaceNodes = async (version: Version) => {
      for (const id of ids) await replaceNode(site, id, version);
    };
    await old.ask("schedule");
    // These runs wait during the upgrade and the way back.
    await both("begin");
    await across(() => replaceNodes("today"));
    await across(() => replaceWorker("today").then(() => replaceWorker("today")));
    await site.slct("today", "backup", site.file("backup"));
    await site.slct("0.4.0", "restore", "--check", "--from", site.file("backup"));
    await across(async () => {
      await replaceWorker("0.4.0");
      await replaceWorker("0.4.0");
      await replaceNodes("0.4.0");
    });
    await both("finish");
    const ticks = effectsOf(site, "tick").length;
    await waitFor("a run of the schedule", () => effectsOf(site, "tick").length > ticks);
    await old.ask("unschedule");
    await python.stop();
    await expectEnd();
  });
});

async function hasServedLines(): Promise<boolean> {
  const pages = await Promise.all(ids.map((node) => site.cluster.call<string>("/metrics", { node })));
  return pages.some(({ body }) => /\/batch\/lines".*\} [1-9]/.test(body));
}

/** Runs the check of the manual. */
async function statesForNewWorkers(): Promise<string> {
  const page = readFileSync(new URL("../../../docs/upgrades/from-0.2.0.md", import.meta.url), "utf8");
  const [, filter = ""] = /slct state ls -o json \| jq -r '([^']+)'/.exec(page) ?? [];
  const input = await site.slct("today", "state", "ls", "-o", "json");
  return execFileSync("jq", ["-r", filter], { input, encoding: "utf8" });
}
