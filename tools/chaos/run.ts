/** A run of the chaos tool: one leg for each kind of network, each with its own cluster. */
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { cpus, loadavg, tmpdir, totalmem } from "node:os";
import { join } from "node:path";
import { chooseFaults, chooseWorkloads } from "./catalogue.ts";
import { openClocks } from "./clocks.ts";
import { ChaosCluster } from "./cluster.ts";
import type { Report, LegReport } from "./checks/figures.ts";
import { runLeg } from "./leg.ts";
import type { Network } from "./network/network.ts";
import { NamespaceNetwork, whyNoNamespaces } from "./network/namespace-network.ts";
import { ProxyNetwork } from "./network/proxy-network.ts";
import { Random } from "../random.ts";

export type NetworkKind = Network["kind"];

export interface ChaosOptions {
  readonly minutes: number;
  readonly seed: number;
  readonly nodes: number;
  /** Names of faults or of groups; undefined: all. */
  readonly faults?: readonly string[] | undefined;
  readonly workloads?: readonly string[] | undefined;
  readonly networks: readonly NetworkKind[];
  /** Do every fault once, in this order, and ignore `minutes`. */
  readonly inOrder: boolean;
  /** This process has its own mount namespace, so its mounts end with it. */
  readonly mayMount: boolean;
  readonly print: (line: string) => void;
}

/**
 * Leases and pauses are short, so that processes continue soon after a node died. Log files are small and no old ones
 * are kept, so that a new node, or one that was down for long, needs a snapshot.
 */
const nodeFlags = [
  ...["--callback-lease-ms", "3000", "--callback-timeout-ms", "1500"],
  ...["--callback-backoff-ms", "100", "--callback-backoff-max-ms", "500", "--attempts-max", "100000"],
  ...["--log-segment-bytes", String(1024 * 1024), "--overlay-bytes-max", String(1024 * 1024)],
  ...["--log-tail-bytes", "0"],
];
/** Size of the disk that disk-full fills. */
const smallDiskBytes = 256 * 1024 * 1024;

export async function runChaos(options: ChaosOptions): Promise<Report> {
  const { networks, print } = options;
  const why = networks.includes("namespaces") ? whyNoNamespaces() : undefined;
  if (why !== undefined) print(`no network namespaces (${why}): proxies only`);
  const kinds: NetworkKind[] = why === undefined ? [...networks] : ["proxies"];
  const legs: LegReport[] = [];
  const loads = [loadavg()[0] ?? 0];
  for (const kind of kinds) {
    print(
      `${kind}: ${((options.minutes * 60) / kinds.length).toFixed(0)} s, ${options.nodes} nodes, seed ${options.seed}`,
    );
    legs.push(await leg(options, kind, (options.minutes * 60) / kinds.length));
    loads.push(loadavg()[0] ?? 0);
  }
  const [cpu] = cpus();
  return {
    ...{ at: new Date().toISOString(), commit: commit(), seed: options.seed },
    machine: `${cpus().length} × ${cpu?.model ?? "cpu"}, ${Math.round(totalmem() / 2 ** 30)} GiB, Node.js ${process.version}`,
    loads: loads.map((load) => Number(load.toFixed(1))),
    legs,
  };
}

/** Whether the run found no violation. */
export function isClean({ legs }: Report): boolean {
  return legs.every(({ details }) => details.length === 0);
}

async function leg(options: ChaosOptions, kind: NetworkKind, seconds: number): Promise<LegReport> {
  const { print, nodes, inOrder } = options;
  const random = new Random(options.seed).fork(kind);
  const dir = mkdtempSync(join(tmpdir(), "slct-chaos-"));
  const network = kind === "proxies" ? new ProxyNetwork(random.fork("proxies")) : await NamespaceNetwork.open();
  const { clocks, why } = openClocks(join(dir, "clocks"));
  print(`clocks: ${why}`);
  const smallDisk = options.mayMount ? mountSmallDisk(dir, `n${nodes}`) : undefined;
  const env = (id: string) => clocks?.env(id) ?? {};
  let cluster: ChaosCluster | undefined;
  let report: LegReport | undefined;
  try {
    cluster = await ChaosCluster.open({ dir, size: nodes, network, flags: nodeFlags, env });
    const faults = chooseFaults(options.faults);
    const trueClocks = faults.every(({ group }) => group !== "clock");
    report = await runLeg({
      ...{ cluster, seconds, faults, inOrder, print, random: random.fork("faults") },
      context: { cluster, random: random.fork("details"), clocks, smallDisk },
      openWorkloads: (target) =>
        Promise.all(
          chooseWorkloads(options.workloads).map(async (open) =>
            open(target, { trueClocks, callbackHost: network.callbackHost }),
          ),
        ),
    });
    return report;
  } finally {
    const keep = report === undefined || report.details.length > 0;
    if (keep) print(`what the nodes left is in ${dir}`);
    await cluster?.close();
    if (smallDisk !== undefined) unmountSmallDisk(dir, smallDisk, keep);
    if (!keep) rmSync(dir, { recursive: true, force: true });
    await network.close();
  }
}

/** Mounts a small tmpfs for the data of node `id`. @returns `id`; undefined when the mount fails */
function mountSmallDisk(dir: string, id: string): string | undefined {
  const place = join(dir, id);
  mkdirSync(place, { recursive: true, mode: 0o700 });
  const mounted = spawnSync("mount", ["-t", "tmpfs", "-o", `size=${smallDiskBytes},mode=0700`, "chaos", place]);
  return mounted.status === 0 ? id : undefined;
}

function unmountSmallDisk(dir: string, id: string, keep: boolean): void {
  const place = join(dir, id);
  // The tmpfs ends with this process, so its files must be copied.
  if (keep) cpSync(place, `${place}.kept`, { recursive: true });
  spawnSync("umount", [place]);
}

function commit(): string {
  try {
    return execFileSync("git", ["rev-parse", "--short", "HEAD"], { encoding: "utf8", stdio: "pipe" }).trim();
  } catch {
    return "unknown";
  }
}
