/**
 * Which command runs which test file (CONTRIBUTING.md). Each tier is a project of vitest. A file belongs to the first
 * tier that names it or one of its folders.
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
      "e2e/sdk/kill",
      "runs/place",
      "sdk/limits/conversion",
      "cluster/store/overlay-heap",
      ...below("sdk", "examples/demos", "features/hooks", "life/life", "worker/memory"),
      ...below(
        "sdk",
        "limits/releases",
        "programs/programs",
        "takeover/additions",
        "takeover/stored",
        "takeover/takeover",
      ),
    ],
  },
  {
    name: "faults:simulated",
    runs: "background",
    paths: [
      ...["raft/seeds", "select/seeds", "sim/seeds", "e2e/sim"],
      ...below("scenarios", "faults", "partitions"),
      ...below(
        "sdk",
        "schedules-crash",
        "ai/agent-crash",
        "ai/long-chat",
        "examples/order",
        "features/limits-crash",
        "limits/rules",
        "limits/seeded",
        "features/once-crash",
        "features/windows",
        "flow/crash",
        "flow/undo-crash",
        "takeover/everywhere",
        "testing/survival",
      ),
      ...below("sdk/process", "endless", "selecting-crash", "threads-crash"),
    ],
  },
  {
    name: "faults:isolated",
    runs: "isolated",
    paths: [
      ...["e2e/crash-sites", "e2e/soak", "sdk/process/messages", "sdk/process/wide"],
      ...below("cluster", "log/log-crash", "log/log-failed-write", "snapshots/restore", "snapshots/snapshot"),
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
      ...below("cluster/disk", "enospc", "process"),
      ...below("e2e", "chaos", "chaos-operator", "conservation", "disk/", "no-quorum", "overload"),
      ...below("e2e", "disasters/volume", "run-memory", "stall"),
      ...below("e2e/sdk", "cut-off-node", "frozen-node", "leaving-node", "pulse", "sdk-storm"),
    ],
  },
  {
    name: "integrations",
    runs: "alone",
    paths: [
      ...below("e2e", "chat/page", "cli/terminal", "clients/", "console/", "tls"),
      ...below("deploy", "https", "monitoring", "nodes", "readers"),
    ],
  },
  {
    name: "e2e:isolated",
    runs: "isolated",
    paths: [
      ...["cluster/store/store", "sdk/commonjs", "e2e/chat/transport", "e2e/files", "e2e/systems/"],
      ...["e2e/compatibility/programs", "e2e/released"],
      ...["deploy/git-install", "e2e/disasters/lost-nodes"],
      ...below("e2e/cli", "advice", "dev", "errors", "jobs", "messages", "runs", "search", "states", "verbs", "why"),
      ...below("e2e/sdk", "leftovers", "places", "renewals", "sdk-backend"),
    ],
  },
  // It builds the declarations again, which the static checks read.
  { name: "e2e:packages", runs: "alone", paths: ["deploy/packages"] },
  {
    name: "e2e",
    runs: "alone",
    paths: ["e2e/", "api/backup", "cluster/peers/peers", "sdk/client/endpoints"],
  },
  { name: "quick", runs: "shared", paths: [""] },
];

/** The glob of a path of a tier, from the root. */
export function globOf(path: string): string {
  return isFolder(path) ? `test/${path}**/*.test.ts` : `test/${path}.test.ts`;
}

function isFolder(path: string): boolean {
  return path === "" || path.endsWith("/");
}
