/**
 * Follows the tutorial of the SDK: writes its files, runs its commands in one shell against a real cluster, and compares
 * their output with the page. The folder has installed the tarball, so it lacks all that the package leaves out.
 * `REWRITE=1` writes the new output into the page.
 */
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import ts from "typescript";
import { afterAll, beforeAll, expect, test } from "vitest";
import { atPort, mask, runAll, tasksOf, withOutputs, type Task } from "../console.ts";
import { installPacked } from "../embedded/packed.ts";
import { ProcessCluster } from "../harness.ts";
import { needs } from "../../needs.ts";

const root = join(import.meta.dirname, "../../..");
const page = join(root, "docs/sdk/getting-started.md");
const text = readFileSync(page, "utf8");
const tasks = tasksOf(text);

let dir: string;
beforeAll(async () => {
  dir = await installPacked();
  linkTools(dir);
}, 180_000);
afterAll(() => rmSync(dir, { recursive: true, force: true }));

test("the files of the tutorial have no errors of types, at each point where they are run", () => {
  const files = snapshots(tasks).flatMap((snapshot, n) => {
    const folder = join(dir, `files-${n}`);
    mkdirSync(folder);
    return [...snapshot].map(([name, content]) => {
      writeFileSync(join(folder, name), content);
      return join(folder, name);
    });
  });
  expect(files.length).toBeGreaterThan(10);
  const program = ts.createProgram(files, {
    target: ts.ScriptTarget.ES2023,
    module: ts.ModuleKind.NodeNext,
    types: ["node"],
    skipLibCheck: true,
    strict: true,
    noUncheckedIndexedAccess: true,
    exactOptionalPropertyTypes: true,
    noUnusedLocals: true,
    verbatimModuleSyntax: true,
    erasableSyntaxOnly: true,
    allowImportingTsExtensions: true,
    noEmit: true,
  });
  const host = { getCanonicalFileName: (name: string) => name, getCurrentDirectory: () => dir, getNewLine: () => "\n" };
  expect(ts.formatDiagnostics(ts.getPreEmitDiagnostics(program), host)).toBe("");
});

test.runIf(needs("bash", "curl"))(
  "the commands of the tutorial print what it shows",
  { timeout: 300_000 },
  async () => {
    const cluster = await ProcessCluster.open(3);
    try {
      const shop = join(dir, "shop");
      const temporary = join(dir, "tmp");
      for (const folder of [shop, temporary]) mkdirSync(folder);
      const outputs = await runAll(tasks.map(asCommand(cluster.port)), shop, {
        ...ownEnvironment(),
        TMPDIR: temporary,
        SLCT_ENDPOINTS: cluster.member("n1").api,
      });
      const seen = withOutputs(
        text,
        outputs.filter((_, n) => "command" in (tasks[n] ?? {})),
      );
      if (process.env.REWRITE === "1") writeFileSync(page, seen);
      expect(maskOwn(seen)).toBe(maskOwn(text));
    } finally {
      await cluster.close();
    }
  },
);

/** Links the tools that the page installs from our node_modules, which saves their download. */
function linkTools(folder: string): void {
  const [, given = ""] = /^npm install \.\.\/slct (.*)$/m.exec(text) ?? [];
  const tools = given.split(" ");
  expect(tools).toContain("vitest");
  for (const name of [".bin/vitest", ...tools]) {
    const link = join(folder, "node_modules", name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(join(root, "node_modules", name), link);
  }
}

/** The files of the reader at each point where commands follow new files. */
function snapshots(all: readonly Task[]): ReadonlyMap<string, string>[] {
  const found: ReadonlyMap<string, string>[] = [];
  const files = new Map<string, string>();
  let isNew = false;
  for (const task of all) {
    if ("file" in task) {
      files.set(task.file, task.text);
      isNew = true;
      continue;
    }
    const [, from, to] = /^mv (\S+) (\S+)$/.exec(task.command) ?? [];
    if (from !== undefined && to !== undefined) files.set(to, files.get(from) ?? "");
    else if (isNew) found.push(new Map(files));
    isNew = false;
  }
  return found;
}

function asCommand(port: number): (task: Task) => string {
  return (task) =>
    atPort("command" in task ? task.command : `cat > ${task.file} <<'END OF FILE'\n${task.text}END OF FILE`, port);
}

/** Without the variables from which vitest would see that it runs inside a test. */
function ownEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(VITEST|NODE_ENV|FORCE_COLOR)/.test(name)),
  );
}

function maskOwn(page: string): string {
  return mask(page)
    .replace(/# time=[\d.]+ms/g, "# time=0ms")
    .replace(/\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g, "id");
}
