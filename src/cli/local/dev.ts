/**
 * `slct dev`: a local cluster, and some commands to try it.
 */
import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ownValuesName } from "../../../cluster/disk/directory.ts";
import { onSignal } from "../../node/signals.ts";
import { UsageError } from "../errors.ts";
import { openCluster, type Wanted } from "./cluster-file.ts";
import { isFree } from "../../node/free-ports.ts";
import { projectDir } from "./project.ts";
import { runNodes, untilStopped } from "./run-nodes.ts";

interface DevOptions extends Wanted {
  readonly data?: string;
  readonly demo?: true;
}

/** On Windows a virus scanner may still have a file open. */
const removalsMax = 5;

export async function dev(flags: readonly string[], { data, demo, ...wanted }: DevOptions) {
  if (wanted.port === 0) throw new UsageError("only --test takes the port 0", "Give a port from 1 to 65000.");
  onSignal(() => undefined);
  // npm does not pass on every signal, so the cluster ends with it. Otherwise it may outlive its shell.
  const isBelowNpm = process.env["npm_command"] !== undefined;
  const stopped = untilStopped({ withParent: isBelowNpm });
  const dir = data ?? mkdtempSync(join(tmpdir(), "slct-dev-"));
  try {
    const cluster = await openCluster(dir, existsSync(join(dir, "cluster.json")) ? wanted : await checkNew(wanted));
    mkdirSync(join(dir, ownValuesName), { recursive: true, mode: 0o700 });
    await runNodes({ dir, cluster, flags, stopped }, async (nodes) => {
      const apis = nodes.map(({ api }) => api);
      // Each line names its node, because the current context may be a production cluster.
      const slct = `${isBelowNpm ? "npx " : ""}slct -e ${apis[0]}`;
      process.stdout.write(`slct is running: ${apis.join("  ")}
Console: ${apis[0]}/console
Data: ${data ?? `${dir}, deleted at the end (--data DIR keeps it)`}. Stop: Ctrl-C.

States over HTTP, with a polling worker and a callback worker: ${join(projectDir, "docs/states.md")}
The callback secret is webhookSecret in ${join(dir, "cluster.json")}.

`);
      const ended = Promise.race([stopped, Promise.all(nodes.map((node) => node.ended))]);
      if (demo) await (await import("./demo.ts")).demo(apis, slct, ended);
      else
        process.stdout.write(`Start a run in another terminal. It waits until a worker has its workflow:

  ${slct} run start hello '"world"' --id 1
  ${slct} run ls
  ${slct} run why hello/1

For a shop with workers and runs, start again with --demo. Channels need no worker:

  ${slct} chan make jobs 10
  ${slct} send jobs '{"n":1}'
  ${slct} select 'recv jobs' 'after 10s'
`);
      if (await ended) throw new Error("all nodes have ended");
    });
  } finally {
    if (data === undefined) rmSync(dir, { recursive: true, force: true, maxRetries: removalsMax });
  }
}

/** A directory keeps its ports, so they must be free before it is made. */
async function checkNew({ nodes = 1, port = 8081 }: Wanted): Promise<Wanted> {
  for (let one = port; one < port + nodes; one++)
    if (!(await isFree(one)))
      throw new UsageError(`port ${one} is in use`, `Take another one: slct dev --port ${port + 10}`);
  return { nodes, port };
}
