/**
 * Runs the commands of the README, the API pages and the operations page in order, in one shell, against a real
 * cluster. It also runs the program of the README. The output must be what the pages show.
 *
 * In a shown output, `…` stands for any text. In a command, it stands for the last lock that was printed.
 */
import { execFile, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import ts from "typescript";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { WorkersOut } from "../../protocol/http/runs.ts";
import { clusterScript } from "../../scripts/cluster-child.ts";
import { shellVariables } from "./cli/command.ts";
import { atPort, runAll } from "./console.ts";
import { ProcessCluster, waitFor } from "./harness.ts";
import { needs } from "../needs.ts";
import { builtFile } from "../../src/cli/local/project.ts";

const root = new URL("../../", import.meta.url);
const read = (page: string) => readFileSync(new URL(page, root), "utf8");

/** Without a terminal, curl shows its progress unless it gets `-s`. */
const quietCurl = 'curl() { command curl -s "$@"; }';

const [, program = ""] = /```ts\n([\s\S]*?)```/.exec(read("README.md")) ?? [];

test.runIf(needs("bash", "curl")).each(["docs/api/states.md", "docs/operations.md"])(
  "the commands of %s print what it shows",
  async (page) => {
    const cluster = await ProcessCluster.open(3);
    onTestFinished(() => cluster.close());
    await checkPage(page, cluster);
  },
);

describe("examples/hello.ts", () => {
  let cluster: ProcessCluster;
  beforeAll(async () => void (cluster = await ProcessCluster.open(3)));
  afterAll(() => cluster.close());

  test.runIf(needs("bash", "curl", "jq"))(
    "is the worker for the README and docs/api/runs.md, and active until it is killed",
    async () => {
      const args = [builtFile("examples/hello.js"), "--worker", cluster.member("n1").api];
      const worker = spawn(process.execPath, args, { stdio: "inherit" });
      onTestFinished(() => void worker.kill("SIGKILL"));
      const [, script = ""] = /```sh\n([^]*?)```/.exec(read("docs/api/runs.md")) ?? [];
      // The page also has a worker in bash. Its curl would continue a poll, so the whole group is ended.
      const { pid = NaN } = spawn("bash", ["-c", here(script, cluster)], { stdio: "ignore", detached: true });
      onTestFinished(() => void process.kill(-pid));
      await checkPage("docs/api/runs.md", cluster);
      const seen = async (node: string) =>
        (await cluster.call<WorkersOut>("/workers?prefix=refund/", { node })).body.Workers.some(({ Active }) => Active);
      for (const node of cluster.ids) expect(await seen(node)).toBe(true);
      await cluster.call("/state/refund%2F17?force=true", { method: "DELETE" });
      await checkPage("README.md", cluster);
      worker.kill("SIGKILL");
      for (const node of cluster.ids) await waitFor(`${node} to miss the worker`, async () => !(await seen(node)));
    },
  );

  test("starts and signals a run without --worker", async () => {
    const args = [builtFile("examples/hello.js"), cluster.member("n1").api];
    const { stdout } = await promisify(execFile)(process.execPath, args);
    expect(stdout).toBe("paid 30 EUR, approved by finance\n");
  });
});

async function checkPage(page: string, cluster: ProcessCluster): Promise<void> {
  const steps = stepsOf(read(page));
  expect(steps.length).toBeGreaterThan(1);
  const dir = mkdtempSync(join(tmpdir(), "slct-page-"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const commands = steps.map(({ command }) => withLock(here(whenIdle(command), cluster)));
  const env = { ...process.env, ...shellVariables(dir), SLCT_ENDPOINTS: cluster.member("n1").api };
  const [, ...outputs] = await runAll([quietCurl, ...commands], dir, env);
  for (const [n, { command, shown }] of steps.entries()) expect(outputs[n], command).toMatch(patternOf(shown));
}

/** The program imports the package by its name, so its file must be inside the package. */
function fileOf(source: string, cluster: ProcessCluster): string {
  const place = mkdtempSync(join(import.meta.dirname, "../../dist/readme-"));
  onTestFinished(() => rmSync(place, { recursive: true, force: true }));
  const compilerOptions = { module: ts.ModuleKind.ESNext, target: ts.ScriptTarget.ES2022 };
  const file = join(place, "couriers.mjs");
  writeFileSync(file, ts.transpileModule(here(source, cluster), { compilerOptions }).outputText);
  return file;
}

interface Step {
  readonly command: string;
  readonly shown: string;
}

/** The commands (lines that begin with `$ `) of all console blocks, each with the output that the page shows. */
function stepsOf(page: string): Step[] {
  const blocks = [...page.matchAll(/```console\n([^]*?)```/g)].map(([, block = ""]) => block);
  return blocks.flatMap((block) =>
    [...block.matchAll(/^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm)].map(([, command = "", shown = ""]) => ({ command, shown })),
  );
}

function patternOf(shown: string): RegExp {
  const parts = shown.split("…").map((part) => part.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"));
  return new RegExp(`^${parts.join("[^]*")}$`);
}

/** docs/api/runs.md shows an idle worker, so the shell first waits for the last run that the page has started. */
function whenIdle(command: string): string {
  const wait = "curl 'localhost:8081/run/refund%2F18?until=ended&wait=30' > /dev/null";
  return command.includes("/workers?prefix=refund/") ? `${wait}; ${command}` : command;
}

/** Replaces `…`, which must be in single quotes, by the last lock that a command printed. */
function withLock(command: string): string {
  const run = `{ ${command.replaceAll("…", `'"$lock"'`)}\n} > printed; cat printed`;
  return `${run}; found=$(sed -n 's/.*"Lock":"\\([^"]*\\)".*/\\1/p' printed); lock=\${found:-$lock}`;
}

/** Replaces the ports and the directory of `npm start`, which the pages use, by those of the test. */
function here(text: string, cluster: ProcessCluster): string {
  const { dir, port } = cluster;
  return atPort(text, port)
    .replace("npx slct", "slct")
    .replace("node dist/examples/couriers.js", () => `node ${fileOf(program, cluster)}`)
    .replace("npm run -s cluster --", `${process.execPath} ${clusterScript} --data ${dir}`);
}
