/**
 * Runs the commands of the README, the API reference and the operations page in order, in one shell, against a real
 * cluster. It also runs the program of the README. The output must be what the pages show.
 *
 * In a shown output, `…` stands for any text. In a command, it stands for the last lock that was printed.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import ts from "typescript";
import { expect, test } from "vitest";
import { clusterScript } from "../../scripts/cluster-child.js";
import { shellVariables } from "./cli/command.js";
import { atPort, runAll } from "./console.js";
import { TestCluster } from "./harness.js";
import { needs } from "../needs.js";
import { builtFile } from "../../src/cli/local/project.js";

const root = new URL("../../", import.meta.url);
const read = (page: string) => readFileSync(new URL(page, root), "utf8");

/** Without a terminal, curl shows its progress unless it gets `-s`. */
const quietCurl = 'curl() { command curl -s "$@"; }';

test.runIf(needs("bash", "curl")).each(["README.md", "docs/api/reference.md", "docs/operations.md"])(
  "the commands of %s print what it shows",
  async (page) => {
    const steps = stepsOf(read(page));
    expect(steps.length).toBeGreaterThan(2);
    const dir = mkdtempSync(join(tmpdir(), "slct-page-"));
    const cluster = await TestCluster.open(3);
    try {
      const commands = steps.map(({ command }) => withLock(here(command, cluster)));
      const env = { ...process.env, ...shellVariables(dir), SLCT_ENDPOINTS: cluster.member("n1").api };
      const [, ...outputs] = await runAll([quietCurl, ...commands], dir, env);
      for (const [n, { command, shown }] of steps.entries()) expect(outputs[n], command).toMatch(patternOf(shown));
    } finally {
      await cluster.close();
      rmSync(dir, { recursive: true, force: true });
    }
  },
);

test("the program of the README runs", async () => {
  const [, program = ""] = /```ts\n([\s\S]*?)```/.exec(read("README.md")) ?? [];
  const cluster = await TestCluster.open(3);
  // The program imports the package by its name, so its file must be inside the package.
  const place = mkdtempSync(join(import.meta.dirname, "../../dist/readme-"));
  try {
    const compilerOptions = { module: ts.ModuleKind.ESNext, target: ts.ScriptTarget.ES2022 };
    const file = join(place, "hello.mjs");
    writeFileSync(file, ts.transpileModule(here(program, cluster), { compilerOptions }).outputText);
    const { stdout } = await promisify(execFile)(process.execPath, [file]);
    expect(stdout).toBe("paid 30 EUR, approved by finance\n");
  } finally {
    rmSync(place, { recursive: true, force: true });
    await cluster.close();
  }
});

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

/** Replaces `…`, which must be in single quotes, by the last lock that a command printed. */
function withLock(command: string): string {
  const run = `{ ${command.replaceAll("…", `'"$lock"'`)}\n} > printed; cat printed`;
  return `${run}; found=$(sed -n 's/.*"Lock":"\\([^"]*\\)".*/\\1/p' printed); lock=\${found:-$lock}`;
}

/** Replaces the ports and the directory of `npm start`, which the pages use, by those of the test. */
function here(text: string, { dir, port }: TestCluster): string {
  return atPort(text, port)
    .replace("npx slct", "slct")
    .replace("node dist/examples/hello.js", `node ${builtFile("examples/hello.js")} http://127.0.0.1:${port}`)
    .replace("npm run -s cluster --", `${process.execPath} ${clusterScript} --data ${dir}`);
}
