/** The command line of `npm run bench`. */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { workflowLoads } from "./workflows/workloads.ts";

export const usage = `usage: npm run bench -- [what] [how]

what, one of
  (nothing)        every primitive in a closed loop
  --workflows      ${workflowLoads.map(({ label, name }) => `${label} ${name}`).join(", ")};
                   with --peer restate,dbos also on these; DBOS has no replica, and is compared only with one node
  --rate N         an open loop: N operations begin per second, for every workload that can do this
  --failover N     kills the leader N times under load
  --kept-runs N    N finished runs of ten steps, and N waiting runs: does memory grow, and what does a run store?
  --queries N      queries over N waiting runs: how long does each take, and how long do commits wait meanwhile?
  --full N         nodes with N runs, in turns with empty ones; --only takes
                   fill, rate, restart, check, join and member; --data keeps the filled store
  --guard          20 seconds, alternately with the previous release; exit code 1 when slct has become slower

how
  --connections N,N  numbers of concurrent connections or runs (1,16,64,256; 64 with one of the flags above)
  --only TEXT,TEXT   only workloads whose name contains one of these, such as 'create 10 KB, c=64,get' or W1,children
  --nodes N,N        the sizes of the clusters, with --workflows (1,3), --kept-runs, --queries and --full (1)
  --seconds N        duration of each measurement (8; with --workflows 3 per round)
  --warmup N         seconds before each measurement that do not count (2; with --workflows 6)
  --rounds N         with --workflows (3)
  --runs N           with --guard: how often to repeat it, to see how much the ratio varies (1);
                     with --full: how many runs to measure (600000)
  --against DIR      with --workflows: another built checkout of slct, as one more engine;
                     with --guard: the checkout to compare with (the previous release)
  --mixed            with --full: also runs with ten steps, signals and children
  --data DIR         for the data of the nodes, on a disk (a new temporary directory); emptied at the end
  --python PROGRAM   the interpreter of the Python worker, with --workflows, or none (python3, if it is 3.11 or newer with httpx)
  --peer-cache DIR   where Restate and DBOS are installed when needed (slct-peers in the directory for temporary files)
  --out DIR          for figures.json and profiles (bench-out)
  --cpu-prof         a CPU profile of every node and the worker, and the functions that use the most CPU
`;

/** The mode that each flag selects. */
const modes = {
  rate: "open",
  workflows: "workflows",
  failover: "failover",
  "kept-runs": "kept",
  queries: "queries",
  full: "full",
  guard: "guard",
} as const;
export type Mode = "load" | (typeof modes)[keyof typeof modes];

/** Where a mode differs from the others. */
const defaults: Partial<Record<Mode, Readonly<Record<string, string>>>> = {
  full: { nodes: "1", warmup: "25", seconds: "3" },
  kept: { nodes: "1" },
  queries: { nodes: "1" },
  workflows: { seconds: "3", warmup: "6", nodes: "1,3" },
};

export interface BenchOptions {
  readonly mode: Mode;
  /** The number given with the flag of the mode, such as `--rate`. */
  readonly count: number;
  readonly peers: readonly string[];
  readonly python: string | undefined;
  readonly nodes: readonly number[];
  readonly connections: readonly number[];
  readonly only: readonly string[];
  readonly seconds: number;
  readonly warmupSeconds: number;
  readonly rounds: number;
  readonly runs: number;
  readonly against: string | undefined;
  readonly mixed: boolean;
  readonly data: string | undefined;
  readonly peerCache: string;
  readonly out: string;
  readonly cpuProf: boolean;
  /** The command that measures the same again. */
  readonly command: string;
}

/** @returns undefined for `--help`. @throws Error that names the wrong flag */
export function parseOptions(argv: readonly string[]): BenchOptions | undefined {
  const values = parseFlags(argv);
  if (values.help) return undefined;
  const flags = (Object.keys(modes) as (keyof typeof modes)[]).filter((flag) => values[flag] !== undefined);
  if (flags.length > 1) throw new Error("only one thing can be measured at a time: see --help");
  const [flag] = flags;
  const peers = values.peer?.flatMap((one) => one.split(",")) ?? [];
  // "create 10 KB, c=64" is one name, as the tables print it.
  const only = values.only?.split(/,(?! )/) ?? [];
  const mode = flag === undefined ? impliedMode(peers, only) : modes[flag];
  assertPeers(mode, peers);
  if (values.nodes !== undefined && defaults[mode]?.nodes === undefined)
    throw new Error("--nodes needs --workflows or --kept-runs");
  const usual = { seconds: "8", warmup: "2", rounds: "3", nodes: "3", ...defaults[mode] };
  const count = flag && values[flag];
  return {
    mode,
    count: typeof count !== "string" ? 0 : positive(`--${flag}`, count),
    peers,
    python: values.python,
    nodes: (values.nodes ?? usual.nodes).split(",").map(clusterSize),
    connections: (values.connections ?? (mode === "load" ? "1,16,64,256" : "64"))
      .split(",")
      .map((one) => positive("--connections", one)),
    only,
    seconds: positive("--seconds", values.seconds ?? usual.seconds),
    warmupSeconds: positive("--warmup", values.warmup ?? usual.warmup),
    rounds: positive("--rounds", values.rounds ?? usual.rounds),
    runs: positive("--runs", values.runs ?? (mode === "full" ? "600000" : "1")),
    against: values.against,
    mixed: values.mixed ?? false,
    data: values.data,
    peerCache: values["peer-cache"] ?? join(tmpdir(), "slct-peers"),
    out: values.out ?? "bench-out",
    cpuProf: values["cpu-prof"] ?? false,
    command: ["npm run bench", ...(argv.length > 0 ? ["--", ...argv.map(quoted)] : [])].join(" "),
  };
}

/** A peer and the name of a workflow need no `--workflows`. */
function impliedMode(peers: readonly string[], only: readonly string[]): Mode {
  const isWorkflow = (text: string) =>
    workflowLoads.some(({ label, name }) => text.startsWith(label) || text.startsWith(name));
  if (only.some(isWorkflow) && !only.every(isWorkflow))
    throw new Error("--only takes workflows or primitives, not both");
  return peers.length > 0 || only.some(isWorkflow) ? "workflows" : "load";
}

function assertPeers(mode: Mode, peers: readonly string[]): void {
  if (!peers.every((peer) => mode === "workflows" && ["restate", "dbos"].includes(peer)))
    throw new Error("--peer must be restate, dbos or both, and compares workflows");
}

function clusterSize(text: string): number {
  if (!/^[1-7]$/.test(text)) throw new Error(`--nodes must be from 1 to 7, not ${text}`);
  return Number(text);
}

function parseFlags(argv: readonly string[]) {
  const text = { type: "string" } as const;
  const yes = { type: "boolean" } as const;
  const what = {
    rate: text,
    workflows: yes,
    peer: { type: "string", multiple: true } as const,
    failover: text,
    "kept-runs": text,
    queries: text,
    full: text,
    guard: yes,
  };
  const how = {
    connections: text,
    only: text,
    nodes: text,
    seconds: text,
    warmup: text,
    rounds: text,
    runs: text,
    against: text,
    mixed: yes,
    data: text,
    "peer-cache": text,
    python: text,
    out: text,
    "cpu-prof": yes,
    help: yes,
  };
  return parseArgs({ args: [...argv], options: { ...what, ...how } }).values;
}

/** Quotes an argument for a shell. */
function quoted(argument: string): string {
  return /^[\w,.:/=-]+$/.test(argument) ? argument : `'${argument.replaceAll("'", `'\\''`)}'`;
}

function positive(flag: string, text: string): number {
  const value = Number(text);
  if (!(value > 0 && value <= 1e9)) throw new Error(`${flag} must be a number above 0, not ${text}`);
  return value;
}

export function isChosen(name: string, only: readonly string[]): boolean {
  return only.length === 0 || only.some((part) => name.includes(/^W\d+$/.test(part) ? `${part} ` : part));
}
