import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { isReady } from "../../../src/cli/local/cluster-status.ts";
import { freePorts } from "../../../src/node/free-ports.ts";
import { waitFor } from "../../e2e/harness.ts";
import { needs } from "../../needs.ts";

const dir = mkdtempSync(join(tmpdir(), "slct-log-"));
const closers: (() => unknown)[] = [() => rmSync(dir, { recursive: true })];
afterEach(() =>
  closers
    .splice(0)
    .reverse()
    .forEach((close) => close()),
);

test.runIf(needs("/dev/full"))(
  "a node still serves when its log messages cannot be written, because that disk is full",
  async () => {
    const [port = 0] = await freePorts(1, new Set());
    const full = openSync("/dev/full", "w");
    const flags = [
      "--id",
      "n1",
      "--cluster-id",
      "c",
      "--data-dir",
      dir,
      "--port",
      String(port),
      "--callback-slots",
      "0",
    ];
    const node = spawn(process.execPath, ["dist/src/main.js", ...flags], { stdio: ["ignore", "ignore", full] });
    closeSync(full);
    closers.push(() => node.kill("SIGKILL"));
    const ended = once(node, "exit");
    await waitFor("the node", () => node.exitCode === null && isReady(`http://127.0.0.1:${port}`));
    node.kill("SIGTERM");
    expect(await ended).toEqual([0, null]);
  },
);
