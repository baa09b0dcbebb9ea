/**
 * A cluster of one real node, until the end of the test. It needs no script, so it starts faster than a `TestCluster`.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { hashOf } from "../../api/access/tokens.ts";
import { freeRun } from "../../src/node/free-ports.ts";
import { mainFile } from "../../src/cli/local/node-process.ts";
import { background, scratch } from "../deploy/files.ts";
import { waitFor } from "./harness.ts";

export interface SingleNode {
  readonly url: string;
  readonly kill: () => Promise<unknown>;
  /** Starts it again after `kill`, with its data and its address. */
  readonly start: () => Promise<void>;
}

/** @param rights of each token, whose secret is its name. Without them, the node needs no tokens */
export async function startSingleNode(rights?: Readonly<Record<string, string>>): Promise<SingleNode> {
  const dir = scratch();
  const port = await freeRun(1);
  const url = `http://127.0.0.1:${port}`;
  const flags = ["--id=n1", `--cluster-id=single-${port}`, `--port=${port}`, "--callback-slots=0"];
  if (rights !== undefined) {
    const lines = Object.entries(rights).map(([name, may]) => `${name} ${may} ${hashOf(name)}\n`);
    writeFileSync(join(dir, "tokens"), lines.join(""));
    flags.push(`--tokens-file=${join(dir, "tokens")}`);
  }
  let kill: SingleNode["kill"];
  const start = async () => {
    kill = background([process.execPath, mainFile, "serve", `--data-dir=${join(dir, "data")}`, ...flags]);
    await waitFor("the node", async () => (await fetch(`${url}/readyz`).catch(() => undefined))?.ok);
  };
  await start();
  return { url, kill: () => kill(), start };
}
