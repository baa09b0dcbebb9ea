import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { readIfThere, replaceFile } from "../../../cluster/disk/directory.ts";
import { builtFile } from "../../../src/cli/local/project.ts";
import { run } from "./child.ts";

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "slct-directory-"));
});
afterEach(() => rm(root, { recursive: true }));

test("a small file is replaced as a whole", () => {
  const file = join(root, "file");
  expect(readIfThere(file)).toBeUndefined();
  replaceFile(file, "old");
  replaceFile(file, "new");
  expect(readIfThere(file)).toBe("new");
});

test("a file keeps its old text if the disk takes only a part of the new one", async () => {
  const file = join(root, "file");
  await writeFile(file, "old");
  const module = builtFile("cluster/disk/directory.js");
  const program = `import(process.argv[1]).then(({ replaceFile }) => replaceFile(process.argv[2], "x".repeat(100_000)))`;
  // No file may be longer than 4 KiB: the first write is cut there, and the next one fails.
  const limited = `trap '' XFSZ; ulimit -f 8; exec "$@"`;
  const ended = await run(["sh", "-c", limited, "sh", process.execPath, "-e", program, module, file]);
  expect(await readFile(file, "utf8")).toBe("old");
  expect(ended.errors).toContain("EFBIG");
});
