/**
 * Which command runs which test file (CONTRIBUTING.md). Each tier is a project of vitest. A file belongs to the first
 * tier that names it or one of its folders. Files start in the order of their paths here, so put a slow one first.
 */

export interface Tier {
  /** The part before a colon names the npm command. */
  readonly name: string;
  /** Below test/: files without `.test.ts`, and folders with a final `/`. */
  readonly paths: readonly string[];
  /**
   * - `shared`: in parallel, and many files in one process
   * - `isolated`: in parallel, and a process for each file
   * - `background`: like `isolated`, and nothing depends on real time, so `.ci/run` gives it only idle cores
   * - `alone`: one file at a time, for tests that depend on real time
   */
  readonly runs: "shared" | "isolated" | "background" | "alone";
}

const below = (folder: string, ...names: readonly string[]) => names.map((name) => `${folder}/${name}`);

export const tiers: readonly Tier[] = [
  {
    name: "check",
    runs: "background",
    paths: [
      ...["tidy", "tiers", "links", "scenarios/catalogue", "api/answer-schemas", "e2e/compatibility/interface"],
      ...below("sdk", "types", "examples/reference"),
    ],
  },
  {
    name: "quick:isolated",
    runs: "isolated",
    paths: [
      "sdk/life/life",
      "e2e/sdk/kill",
      "runs/place",
      "sdk/limits/conversion",
      "cluster/store/overlay-heap",
      ...below("sdk", "examples/demos", "features/hooks", "worker/memory"),
      ...below("sdk", "limits/releases", "takeover/additions", "takeover/stored"),
    ],
  },
  {
    name: "faults:simulated",
    runs: "background",
    paths: [
      ...below("sdk", "takeover/everywhere", "programs/programs", "takeover/takeover"),
      ...["bench/counts", "raft/seeds", "select/seeds", "sim/seeds", "e2e/sim"],
      ...below("scenarios", "faults", "partitions"),
      ...below("cluster/log", "log-crash", "log-failed-write"),
      ...below(
        "sdk",
        "schedules-crash",
        "ai/agent-crash",
        "ai/long-chat",
        "examples/order",
        "features/large-values",
        "features/limits-crash",
        "limits/rules",
        "limits/seeded",
        "features/once-crash",
        "features/windows",
        "flow/crash",
        "flow/undo-crash",
        "testing/survival",
      ),
      ...below("sdk/process", "endless", "selecting-crash", "threads-crash"),
    ],
  },
  {
    name: "faults:isolated",
    runs: "isolated",
    paths: [
      ...["e2e/soak", "e2e/crash-sites", "sdk/process/wide", "sdk/process/messages"],
      ...below("e2e", "conservation", "disk/failing-disk", "disk/unwritable-log", "disasters/volume"),
      ...["e2e/chaos-operator", "e2e/sdk/leaving-node", "cluster/disk/enospc", "cluster/disk/process"],
      ...below("cluster", "backup/restore", "backup/upload", "snapshots/restore", "snapshots/snapshot"),
      ...below("cluster/members", "changes", "members"),
      ...below(
        "cluster/store",
        "level-clone",
        "level-manifest",
        "store-damage",
        "unreadable",
        "search",
        "values-crash",
      ),
    ],
  },
  {
    name: "faults",
    runs: "alone",
    paths: [
      ...below("e2e", "chaos", "upgrade-to-version-3", "disk/", "no-quorum", "overload", "run-memory", "stall"),
      ...below("e2e/sdk", "cut-off-node", "frozen-node", "pulse", "sdk-storm"),
    ],
  },
  {
    name: "integrations:isolated",
    runs: "isolated",
    paths: [
      ...below("e2e", "clients/python-workflows", "services/", "stories/", "console/", "chat/page", "chat/react"),
      ...below("e2e/clients", "bash-worker", "browser", "foreign-page", "receivers"),
      ...below("deploy", "monitoring", "readers"),
    ],
  },
  {
    name: "integrations",
    runs: "alone",
    paths: ["e2e/cli/terminal", "e2e/clients/", "e2e/disasters/lost-cluster", "deploy/https"],
  },
  {
    name: "e2e:isolated",
    runs: "isolated",
    paths: [
      ...below("e2e", "embedded/", "continuous/", "cells/", "archive/", "values/"),
      ...["deploy/git-install", "e2e/disasters/lost-nodes", "e2e/cli/day", "e2e/sdk/tutorial"],
      ...below("e2e", "compatibility/programs", "released", "backup", "snapshot", "batch", "bench", "cli/values"),
      ...below("e2e", "sdk/sdk", "tokens", "tokens-switched-on", "tls", "chat/transport", "files", "systems/"),
      "e2e/chat/upgrade",
      ...["deploy/nodes", "api/backup", "cluster/store/store", "sdk/client/endpoints", "sdk/commonjs"],
      ...below("e2e/cli", "advice", "dev", "errors", "jobs", "messages", "runs", "search", "states", "verbs", "why"),
      ...below("e2e/sdk", "leftovers", "places", "renewals", "sdk-backend"),
    ],
  },
  // It builds the declarations again, which the static checks read.
  { name: "e2e:packages", runs: "alone", paths: ["deploy/packages"] },
  { name: "e2e", runs: "alone", paths: ["e2e/", "cluster/peers/peers"] },
  { name: "quick", runs: "shared", paths: [""] },
];

/** The glob of a path of a tier, from the root. */
export function globOf(path: string): string {
  return isFolder(path) ? `test/${path}**/*.test.ts` : `test/${path}.test.ts`;
}

/** The position of a file, given from the root, among the paths of all tiers. */
export function positionOf(file: string): number {
  const names = (path: string) => (isFolder(path) ? file.startsWith(`test/${path}`) : file === globOf(path));
  return tiers.flatMap(({ paths }) => paths).findIndex(names);
}

function isFolder(path: string): boolean {
  return path === "" || path.endsWith("/");
}
