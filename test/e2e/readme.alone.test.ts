/**
 * Runs the commands of the README, the guide to states, the API pages and the operations page in order, in one shell,
 * against a real cluster. The output must be what the pages show.
 *
 * In a shown output, `…` stands for any text. In a command, it stands for the last lock that was printed.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { WorkersOut } from "../../protocol/http/runs.ts";
import { clusterScript } from "../../scripts/cluster-child.ts";
import { shellVariables } from "./cli/command.ts";
import { atPort, runAll } from "./console.ts";
import { ProcessCluster, waitFor } from "./harness.ts";
import { needs } from "../needs.ts";
import { builtFile, projectDir } from "../../src/cli/local/project.ts";
import { freeRun, isFree } from "../../src/node/free-ports.ts";

const root = new URL("../../", import.meta.url);
const read = (page: string) => readFileSync(new URL(page, root), "utf8");

/** Without a terminal, curl shows its progress unless it gets `-s`. */
const quietCurl = 'curl() { command curl -s "$@"; }';

/** The first port of a cluster, and its data folder. */
type Place = Pick<ProcessCluster, "dir" | "port">;

describe("the README", () => {
  const readme = read("README.md");

  test("shows examples/couriers.ts, and has fewer than 100 lines", () => {
    expect(readme).toContain(`\`\`\`ts\n${read("examples/couriers.ts").split(" */\n")[1]}\`\`\``);
    expect(readme.split("\n").length).toBeLessThan(100);
  });

  test("has only two commands outside of its console blocks", () => {
    expect(readme.match(/^```\w+/gm)).toEqual(["```console", "```ts", "```console"]);
    const inline = readme.match(/(?<=`)(npm|npx|node|pip|curl|slct) [^`]*(?=`)/g);
    // .ci/ runs `npm ci` and `npm test`, and the next test runs `npm start`.
    expect(inline).toEqual(["npm ci && npm start", "npm ci && npm test"]);
  });

  test.runIf(needs("bash", "curl"))("works after `npm start`, and so do its greeting and docs/states.md", async () => {
    const { place, greeting } = await serve("npm", ["start", "--"]);
    await checkPage("README.md", place, { SLCT_ENDPOINTS: undefined });
    expect(greeting).toContain("docs/states.md");
    expect(greeting).toContain(`webhookSecret in ${join(place.dir, "cluster.json")}`);
    const outputs = await runAll([quietCurl, ...(greeting.match(/(?<=^ {2})curl .*/gm) ?? [])], place.dir);
    expect(outputs[3]).toContain('"Data":"world"');
    await checkPage("docs/states.md", place);
  });
});

test.runIf(needs("bash", "curl"))("docs/states.md works with `slct dev` and the built examples", async () => {
  const { place } = await serve(process.execPath, [builtFile("src/main.js"), "dev"]);
  await checkPage("docs/states.md", place, {}, (command) => command.replace(/(examples\S+)\.ts/, builtFile("$1.js")));
});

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
    "is the worker for docs/api/runs.md, and active until it is killed",
    async () => {
      const args = [join(projectDir, "examples/hello.ts"), "--worker", cluster.member("n1").api];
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
      worker.kill("SIGKILL");
      for (const node of cluster.ids) await waitFor(`${node} to miss the worker`, async () => !(await seen(node)));
    },
  );

  test("starts and signals a run without --worker", async () => {
    const args = [join(projectDir, "examples/hello.ts"), cluster.member("n1").api];
    const { stdout } = await promisify(execFile)(process.execPath, args);
    expect(stdout).toBe("paid 30 EUR, approved by finance\n");
  });
});

/** Runs a command that starts a cluster, on other ports and in another folder, until the end of the test. */
async function serve(program: string, args: readonly string[]): Promise<{ place: Place; greeting: string }> {
  const place = { dir: mkdtempSync(join(tmpdir(), "slct-start-")), port: await freeRun(3) };
  const flags = ["--port", String(place.port), "--data", place.dir];
  // npm does not pass on every signal, so the whole group gets it, as with Ctrl-C.
  const child = spawn(program, [...args, ...flags], {
    cwd: projectDir,
    stdio: ["ignore", "pipe", "inherit"],
    detached: true,
  });
  const closed = once(child, "close");
  onTestFinished(async () => {
    if (child.exitCode === null) process.kill(-(child.pid ?? NaN), "SIGINT");
    await closed;
    await waitFor("the end of the nodes", () => isFree(place.port));
    rmSync(place.dir, { recursive: true, force: true, maxRetries: 5 });
  });
  let greeting = "";
  child.stdout.on("data", (chunk) => (greeting += String(chunk)));
  await waitFor("the greeting", () => greeting.includes("webhookSecret"), 240_000);
  return { place, greeting };
}

/** The shell is in a folder that has `examples` and `.slct`, as a clone does. */
async function checkPage(
  page: string,
  place: Place,
  variables: NodeJS.ProcessEnv = {},
  edit = (command: string) => command,
): Promise<void> {
  const steps = stepsOf(read(page));
  expect(steps.length).toBeGreaterThan(1);
  const dir = mkdtempSync(join(tmpdir(), "slct-page-"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  symlinkSync(join(projectDir, "examples"), join(dir, "examples"));
  symlinkSync(place.dir, join(dir, ".slct"));
  const receiver = String(await freeRun(1));
  const commands = steps.map(({ command }) =>
    withLock(edit(here(whenIdle(command).replace(/\b3000\b/, receiver), place))),
  );
  const env = {
    ...process.env,
    ...shellVariables(dir),
    SLCT_ENDPOINTS: `http://127.0.0.1:${place.port}`,
    ...variables,
  };
  const [, ...outputs] = await runAll([quietCurl, ...commands], dir, env);
  for (const [n, { command, shown }] of steps.entries()) expect(outputs[n], command).toMatch(patternOf(shown));
}

interface Step {
  readonly command: string;
  readonly shown: string;
}

/** The commands (lines that begin with `$ `) of all console blocks, each with the output that the page shows. A quoted word can have several lines. */
function stepsOf(page: string): Step[] {
  const blocks = [...page.matchAll(/```console\n([^]*?)```/g)].map(([, block = ""]) => block);
  return blocks.flatMap((block) =>
    [...block.matchAll(/^\$ ((?:'[^']*'|.)*)\n((?:(?!\$ ).*\n)*)/gm)].map(([, command = "", shown = ""]) => ({
      command,
      shown,
    })),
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
function here(text: string, { dir, port }: Place): string {
  return atPort(text, port)
    .replace("npx slct", "slct")
    .replace("npm run -s cluster --", `${process.execPath} ${clusterScript} --data ${dir}`);
}
