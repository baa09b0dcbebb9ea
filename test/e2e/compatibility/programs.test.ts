/** The examples of each release run unchanged with today's SDK and engine, and print what they printed then. */
import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { context, propagation, trace } from "@opentelemetry/api";
import { transformSync } from "esbuild";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { Example } from "../../../examples/run.js";
import { createClient } from "../../../sdk/client.js";
import { worker } from "../../../sdk/sdk.js";
import { projectDir } from "../../../src/cli/local/project.js";
import * as testing from "../../../src/testing/testing.js";
import { ProcessCluster } from "../harness.js";
import { needs } from "../../needs.js";
import { listOf } from "../../sdk/cluster-fixture.js";
import { load, play, workflowsOf } from "./build.js";

const released = join(projectDir, "test/released");

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.open(1);
});
afterAll(() => cluster.close());
// The example of tracing registers its provider, and only the first one counts.
afterEach(() => [trace, context, propagation].forEach((api) => api.disable()));

describe.for(readdirSync(released).filter((name) => /^\d/.test(name)))("release %s", (version) => {
  const read = (name: string) => readFileSync(join(released, version, name), "utf8");
  const example = async (name: string) => (await load(released, `${version}/programs/${name}.ts`)) as Example;

  test.for(Object.entries(JSON.parse(read("printed.json")) as Record<string, string[]>))(
    "%s",
    async ([name, lines]) => {
      expect(await play(testing, await example(name))).toEqual(lines);
    },
  );

  test("hello, with the built package and a real node", async () => {
    const args = ["--input-type=module", "-", cluster.member("n1").api];
    const running = promisify(execFile)(process.execPath, args, { cwd: projectDir });
    running.child.stdin?.end(transformSync(read("programs/hello.ts"), { loader: "ts" }).code);
    expect((await running).stdout).toMatch(/begun for you, and told: welcome|paid 30 EUR, approved by finance/);
  });

  test.runIf(needs("bash", "curl", "python3"))("the sieve in three languages, with a real node", async () => {
    const sieve = await example("sieve");
    const endpoints = [cluster.member("n1").api];
    const running = worker({ processes: workflowsOf(sieve), endpoints });
    onTestFinished(() => running.stop());
    const lines = await listOf(sieve.demo(createClient({ endpoints }), endpoints));
    expect(lines.map((line) => parseInt(line))).toEqual([2, 3, 5, 7, 11, 13, 17, 19, 23, 29]);
  });
});
