/**
 * The command in real shells and terminals: completion, colours, questions and contexts.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { runAll } from "../../e2e/console.ts";
import { ProcessCluster, waitFor } from "../../e2e/harness.ts";
import { shellVariables } from "../../e2e/cli/command.ts";
import { needs } from "../../needs.ts";

const dir = mkdtempSync(join(tmpdir(), "slct-cli-"));
const env = { ...shellVariables(dir), TERM: "xterm-256color" };
let cluster: ProcessCluster;
beforeAll(async () => void (cluster = await ProcessCluster.open(1)));
afterAll(async () => {
  await cluster.close();
  rmSync(dir, { recursive: true, maxRetries: 5 });
});

/** Runs `command` in a terminal. Each step waits for a text, and then types. Returns all that the terminal showed. */
async function inTerminal(command: string, ...steps: (readonly [shown: string, typed: string])[]): Promise<string> {
  const options = { cwd: dir, env: { ...env, SLCT_ENDPOINTS: cluster.member("n1").api } };
  const child = spawn("script", ["-qc", command, "/dev/null"], options);
  onTestFinished(() => void child.kill("SIGKILL"));
  const closed = once(child, "close");
  let screen = "";
  child.stdout.on("data", (bytes) => (screen += String(bytes)));
  for (const [shown, typed] of steps) {
    await waitFor(shown, () => screen.includes(shown));
    child.stdin.write(typed);
  }
  await closed;
  return screen;
}

writeFileSync(join(dir, "nightly.slctarc"), "");

for (const [name, shell] of Object.entries({ bash: "bash --norc", zsh: "zsh -f" }))
  test.runIf(needs(name, "script"))(`${name} completes commands, options, values and files`, async () => {
    const screen = await inTerminal(
      shell,
      ["", `source <(slct completion ${name}); PS1="ready$((1+1)) "\n`],
      ["ready2", "slct bac\t--sta\t--output js\tnigh\t\u0001echo got \nexit\n"],
    );
    expect(screen).toContain("got slct backup --stale --output json nightly.slctarc\r\n");
  });

test.runIf(needs("fish"))("fish completes commands, options, values and files", () => {
  const asked = ["member mo", "backup --sta", "status -o js", "backup nigh"].map(
    (line) => `complete -C 'slct ${line}'`,
  );
  const script = ["slct completion fish | source", ...asked].join("\n");
  const { stdout } = spawnSync("fish", ["-c", script], { cwd: dir, env, encoding: "utf8" });
  expect(stdout.match(/^\S+/gm)).toEqual(["move", "--stale", "json", "nightly.slctarc"]);
});

test.runIf(needs("script"))(
  "a terminal gets colours unless NO_COLOR is set, and a question before a deletion",
  async () => {
    expect(await inTerminal("slct status")).toContain("\u001b[32mhealthy");
    expect(await inTerminal("NO_COLOR=1 slct status; slct status | cat")).not.toContain("\u001b");
    await cluster.call("/channel/box", { method: "PUT", body: { Buffer: 1 } });
    const remove = (typed: string) => inTerminal("slct chan rm box; echo code $?", ["Delete box?", typed]);
    expect(await remove("n\n")).toContain("code 1\r");
    expect(await remove("\u0004")).toContain("code 1\r");
    expect(await remove("y\n")).toContain("code 0\r");
  },
);

test.runIf(needs("bash"))("a context works in every directory, and can be removed when its token is gone", async () => {
  const outputs = await runAll(
    [
      `echo slct_x > token; slct context set 生产 -e ${cluster.member("n1").api} --token-file token`,
      "slct context use 生产; (cd bin; slct status -o name)",
      "rm token; slct context ls -o name",
      "slct context rm 生产; slct context use 生产 2>/dev/null; echo $?",
    ],
    dir,
    env,
  );
  expect(outputs.slice(1, 4)).toEqual(["n1\n", "生产\n", "64\n"]);
});
