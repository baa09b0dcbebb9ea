/**
 * A folder as an object store, as the kernel sees it: the calls that make a put durable, and a full disk.
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { needs } from "../../needs.ts";
import { withSmallDisk } from "../../e2e/disk/small-disk.ts";

const dir = realpathSync(mkdtempSync(join(tmpdir(), "slct-folder-")));
afterAll(() => rmSync(dir, { recursive: true }));

/** Runs `code` with a `store` in the folder `root`, and returns its output. */
function run([command = "", ...args]: readonly string[], root: string, code: string): string {
  const program = `import { openObjectStore } from "${new URL("../../../dist/cluster/object-store/open.js", import.meta.url).href}";
    const store = openObjectStore(${JSON.stringify(`file:${root}`)}, {}); ${code}`;
  const ran = spawnSync(command, [...args, process.execPath, "--input-type=module", "-e", program], {
    encoding: "utf8",
    // The cache of Node.js renames files too.
    env: { ...process.env, NODE_DISABLE_COMPILE_CACHE: "1" },
  });
  expect(ran.stderr).toBe("");
  return ran.stdout;
}

test.runIf(needs("strace"))("a put syncs the file, renames it, and syncs every folder that leads to it", () => {
  const trace = join(dir, "trace");
  const strace = ["strace", "-f", "-y", "-o", trace, "-e", "trace=fsync,/^rename"];
  run(strace, join(dir, "new/store"), `await store.put("a/b", new Uint8Array(1));`);
  const calls = readFileSync(trace, "utf8")
    .replaceAll(dir, ".")
    .replace(/partial-[\w-]+/g, "partial");
  expect(Array.from(calls.matchAll(/fsync\(\d+<(.*?)>|rename/g), ([call, path]) => path ?? call)).toEqual([
    ...["./new", "."],
    ...["./new/store/a/.slct-partial", "rename", "./new/store/a", "./new/store"],
  ]);
});

test.runIf(needs("unshare"))("a full disk is named, and the put leaves the old object and no other file", () => {
  const root = join(dir, "small");
  const code = `await store.put("a", new Uint8Array(3));
    await store.put("a", new Uint8Array(2 ** 21)).catch(({ kind, message }) => console.log(kind, message));
    console.log((await store.get("a")).length, ...(await import("node:fs")).readdirSync(${JSON.stringify(root)}));`;
  expect(run(withSmallDisk(root, 2 ** 20), root, code)).toBe(
    `full Cannot write a in file:${root}: the disk is full. Free some space. (ENOSPC)\n3 a\n`,
  );
});
