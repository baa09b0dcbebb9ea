/**
 * Three nodes restart one after the other while a Python worker is in 50 steps. None of them runs again.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { needs } from "../../needs.ts";
import { Stage } from "../../stories/stage.ts";
import { ProcessCluster, waitFor } from "../../e2e/harness.ts";
import { startProxy } from "./proxies.ts";

const tags = Array.from({ length: 50 }, (_, n) => `run-${n}`);

test.runIf(needs("python3.11", "haproxy")).concurrent.for([
  { way: "with kill -9", signal: "SIGKILL", hasBalancer: false },
  { way: "behind a balancer", signal: "SIGTERM", hasBalancer: true },
] as const)(
  "a rolling restart $way repeats no step",
  async ({ signal, hasBalancer }, { expect, onTestFinished, onTestFailed }) => {
    const flags = ["--drain-ms", "500"];
    const cluster = await ProcessCluster.open(3, flags);
    onTestFinished(() => cluster.close());
    const apis = cluster.ids.map((id) => cluster.member(id).api);
    const front = {
      dir: join(cluster.dir, "proxy"),
      port: await freeRun(1),
      nodes: apis.map((api) => new URL(api).host),
    };
    const proxy = hasBalancer ? await startProxy("haproxy", front) : undefined;
    onTestFinished(() => proxy?.stop());
    const command = ["python3.11", "python/tests/stories.py"];
    const stage = new Stage({ api: apis[0] ?? "", endpoint: proxy?.url ?? apis.join(), command, cached: 1000 });
    onTestFinished(() => stage.close());
    onTestFailed(() => console.error(stage.log));
    const client = createClient({ endpoints: apis, namespace: stage.namespace });
    const effectsOf = (tag: string) =>
      existsSync(join(stage.dir, tag)) ? readFileSync(join(stage.dir, tag), "utf8") : "";

    // The step of `once` has one attempt, and that of `holding` has ten.
    const runs = await Promise.all(tags.map((tag, n) => client.start(n % 2 ? "once" : "holding", tag)));
    await waitFor("50 running steps", () => tags.every((tag) => effectsOf(tag) !== ""));
    for (const [at, id] of cluster.ids.entries()) {
      // Some steps end while their host is lost.
      for (const tag of tags.slice(5 * at, 5 * at + 5)) writeFileSync(join(stage.dir, `${tag}.pay`), "");
      await cluster.kill(id, signal);
      await cluster.start(id, flags);
    }
    for (const tag of tags) writeFileSync(join(stage.dir, `${tag}.pay`), "");
    expect(await Promise.all(runs.map((run) => run.result({ wait: "30s" })))).toEqual(tags.map(() => "paid"));
    expect(tags.map(effectsOf)).toEqual(tags.map(() => "pay\n"));
    expect(stage.log).toContain("no host");
  },
);
