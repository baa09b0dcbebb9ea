/**
 * docs/metrics.md is made from the metrics themselves: nothing is measured that it does not explain.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Registry } from "prom-client";
import { expect, test } from "vitest";
import { createApiMetrics } from "../api/metrics.ts";
import { createMetrics, type Gauges } from "../cluster/metrics.ts";
import { measureCertificate } from "../src/node/credentials.ts";
import { otherWorkflows, workflowsMax } from "../cluster/inspect/work.ts";
import { holdsMax } from "../select/leases/holds.ts";
import { measureProcess } from "../src/node/process-metrics.ts";
import { measureHost } from "../src/host/metrics.ts";

interface Described {
  readonly name: string;
  readonly help: string;
  readonly type: string;
  readonly labelNames: readonly string[];
}

/** Nothing is read before it is scraped. */
const nothing: Gauges = {
  read: () => {
    throw new Error("not scraped");
  },
  states: () => ({ waiting: 0, pending: 0, running: 0, done: 0, paused: 0 }),
  values: () => ({ sent: 0, received: 0, buffered: 0 }),
  changeCount: () => 0,
  alarms: () => [],
  holds: () => [],
  work: () => Promise.resolve([]),
};

function page(): string {
  const registry = new Registry();
  createMetrics(registry, nothing);
  createApiMetrics(registry);
  measureProcess(registry);
  measureCertificate(registry, { certificate: undefined });
  measureHost(registry, () => ({ sessions: 0, executions: 0, heldBytes: 0, heapBytes: 0 }));
  const all = registry.getMetricsAsArray() as unknown as readonly Described[];
  const ours = all.filter(({ name }) => name.startsWith("slct_")).sort((a, b) => (a.name < b.name ? -1 : 1));
  const lineOf = ({ name, labelNames, help }: Described) => {
    const labels = labelNames.filter((label) => label !== "le");
    return `- \`${name}${labels.length > 0 ? `{${labels.join(",")}}` : ""}\`: ${help}`;
  };
  const sections = [...Map.groupBy(ours, ({ type }) => type)].flatMap(([type, metrics]) => [
    `## ${type.charAt(0).toUpperCase()}${type.slice(1)}s`,
    "",
    ...metrics.map(lineOf),
    "",
  ]);
  return [
    "# Metrics",
    "",
    "This page is generated from the metrics that a node serves at `GET /metrics`, in the text format of Prometheus. Labels never",
    "contain IDs. The [runbooks](operations.md#what-to-watch) say what to watch, and workers have [their own metrics](sdk/workers.md#logs-and-metrics).",
    "",
    "A node also has the usual metrics of a process and of Node.js, such as `process_cpu_seconds_total`, `process_resident_memory_bytes`,",
    "`process_open_fds` and `nodejs_eventloop_lag_p99_seconds`.",
    "",
    "## Metrics about work",
    "",
    "The metrics with the label `workflow` describe the whole cluster. Only the leader has them, so scrape every node, and a sum counts each run once.",
    "",
    "- `workflow` is the part of an ID before its slash, so it can also be the queue of an activity. `namespace` is empty outside of namespaces.",
    `- At most ${workflowsMax} workflows have their own series, and those with a problem come first. All others are added up as \`workflow="${otherWorkflows}"\`, which has`,
    `  their oldest backlog. So the alerts cover them too, and \`slct findings\` names them. Each workflow has 9 series, which makes at most ${(9 * (workflowsMax + 1)).toLocaleString("en")}.`,
    `- Each [hold](operations.md#hold-the-work) has one more series, and there are at most ${holdsMax}. Held runs count neither as a backlog nor as lacking a worker.`,
    "- The cost of a scrape does not grow with the number of runs. With thousands of workflows, the numbers can be a minute old.",
    "- A token with the right `metrics` sees the names of all namespaces and workflows.",
    "- If Prometheus gives its targets a label `namespace`, as it often does on Kubernetes, set `honor_labels: true`.",
    "",
    ...sections,
  ].join("\n");
}

test("docs/metrics.md is up to date (REWRITE=1 rewrites it)", () => {
  const file = join(import.meta.dirname, "..", "docs/metrics.md");
  if (process.env["REWRITE"] === "1") writeFileSync(file, page());
  expect(readFileSync(file, "utf8")).toBe(page());
});
