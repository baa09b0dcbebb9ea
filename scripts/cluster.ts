/**
 * `npm run cluster`: starts a local cluster, or adds and removes nodes.
 *
 * When all nodes serve requests, it prints one line on stdout: READY and a JSON object. SIGTERM, SIGINT or the end of the
 * parent process stops the nodes. The script does not restart a node that dies.
 */
import { openCluster, type Wanted } from "../src/cli/local/cluster-file.ts";
import { leaderAt, poll } from "../src/cli/local/cluster-status.ts";
import { apiOf, type NodeProcess } from "../src/cli/local/node-process.ts";
import { runNodes, untilStopped } from "../src/cli/local/run-nodes.ts";
import { addToCluster, prepareMember, removeFromCluster } from "../src/cli/local/membership.ts";
import { greeting } from "./greeting.ts";

interface Options extends Wanted {
  readonly data: string;
  readonly only?: string;
  readonly add?: string;
  readonly remove?: string;
  readonly greet: boolean;
  readonly help: boolean;
  readonly nodeFlags: readonly string[];
}

const leaderMsMax = 10_000;

const usage = `usage: npm run cluster -- [--nodes N] [--port P] [--data DIR] [--only ID | --add ID | --remove ID] [--greet] [node flags]

  --nodes N    number of nodes, 1–9 (3)
  --port P     API port of the first node; the others follow (8081)
  --data DIR   data directory (.slct); keeps cluster.json, so a second start needs no other flag
  --only ID    start just this node of the cluster, for example one that was killed
  --add ID     start one more node and add it to the running cluster
  --remove ID  remove a node from the running cluster for good, and end
  --greet      print the first commands to try instead of the READY line

All other flags, and everything after --, go to the nodes: see docs/configuration.md.
`;

function parseOptions(argv: readonly string[]): Options {
  const own = new Map<string, string>();
  const nodeFlags: string[] = [];
  for (let at = 0; at < argv.length; at++) {
    const [flag = "", inline] = (argv[at] ?? "").split(/=(.*)/s);
    if (flag === "--") {
      nodeFlags.push(...argv.slice(at + 1));
      break;
    }
    if (flag === "--greet" || flag === "--help") own.set(flag, "");
    else if (["--nodes", "--port", "--data", "--only", "--add", "--remove"].includes(flag))
      own.set(flag, inline ?? argv[++at] ?? "");
    else nodeFlags.push(argv[at] ?? "");
  }
  const problems: string[] = [];
  const number = (flag: string, min: number, max: number) => {
    const written = own.get(flag);
    const value = /^\d{1,5}$/.test(written ?? "") ? Number(written) : NaN;
    if (written !== undefined && !(value >= min && value <= max))
      problems.push(`${flag} must be a number in ${min}–${max}`);
    return written === undefined ? undefined : value;
  };
  const nodes = number("--nodes", 1, 9);
  const port = number("--port", 1, 65_000);
  const data = own.get("--data") ?? ".slct";
  if (data === "") problems.push("--data needs a directory");
  const chosen = ["only", "add", "remove"].filter((name) => own.has(`--${name}`));
  if (chosen.length > 1) problems.push("only one of --only, --add and --remove can be given");
  if (problems.length > 0) throw new Error(problems.join("; "));
  return {
    data,
    nodeFlags,
    greet: own.has("--greet"),
    help: own.has("--help"),
    ...(nodes === undefined ? {} : { nodes }),
    ...(port === undefined ? {} : { port }),
    ...Object.fromEntries(chosen.map((name) => [name, own.get(`--${name}`)])),
  };
}

async function run(options: Options): Promise<void> {
  const stopped = untilStopped({ withParent: true });
  const found = await openCluster(options.data, options);
  if (options.remove !== undefined) return await removeFromCluster(options.data, found, options.remove);
  const added = options.add === undefined ? undefined : await prepareMember(options.data, found, options.add);
  const cluster = added === undefined ? found : await openCluster(options.data, {});
  const join = added && (() => addToCluster(cluster, added));
  const only = added?.id ?? options.only;
  await runNodes({ dir: options.data, cluster, flags: options.nodeFlags, stopped, only, join }, async (nodes) => {
    process.stdout.write(options.greet ? greeting(cluster.members.map(apiOf), options.data) : await readyLine(nodes));
    await stopped;
  });
}

/** A cluster with tokens names its leader only if `SLCT_TOKEN` has the right. Otherwise the line lacks it. */
async function readyLine(nodes: readonly NodeProcess[]): Promise<string> {
  const leader = await poll(() => leaderAt(nodes.at(-1)?.api ?? ""), leaderMsMax);
  return `READY ${JSON.stringify({ nodes: nodes.map(({ id, api, pid }) => ({ id, api, pid })), leader })}\n`;
}

// The script outlives its nodes: the one who started it ends it.
setInterval(() => undefined, 3_600_000);
process.umask(0o077);
try {
  const options = parseOptions(process.argv.slice(2));
  if (options.help) process.stdout.write(usage);
  else await run(options);
  process.exit(0);
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(1);
}
