import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { diskBytes } from "../../tools/bench/load/usage.ts";

const makesAndDeletesFolders = `
  const { mkdirSync, rmSync } = require("node:fs");
  console.log("begun");
  for (;;) {
    mkdirSync("views/1/2", { recursive: true });
    rmSync("views", { recursive: true });
  }`;

test("the disk of a node is counted while the node deletes folders", async () => {
  const dir = mkdtempSync(join(tmpdir(), "slct-usage-"));
  const segment = join(dir, "log/segment");
  mkdirSync(join(dir, "log"));
  writeFileSync(segment, "x".repeat(10_000));
  const node = spawn(process.execPath, ["--eval", makesAndDeletesFolders], { cwd: dir });
  onTestFinished(async () => {
    node.kill();
    await once(node, "exit");
    rmSync(dir, { recursive: true });
  });
  await once(node.stdout, "data");

  const counts = new Set(Array.from({ length: 2000 }, () => diskBytes(dir)));

  expect([...counts]).toEqual([statSync(segment).blocks * 512]);
});
