/**
 * The metrics that every process of slct has: its build, and the usual ones of a process and of Node.js.
 */
import { collectDefaultMetrics, Gauge, type Registry } from "prom-client";
import { newestVersion } from "../../protocol/frozen/versions.ts";
import { release } from "../../protocol/release.ts";

export function measureProcess(registry: Registry): void {
  collectDefaultMetrics({ register: registry });
  // These gauges have the names of counters, which promtool refuses. They are the sums of other gauges.
  for (const what of ["handles", "requests", "resources"]) registry.removeSingleMetric(`nodejs_active_${what}_total`);
  new Gauge({
    name: "slct_build_info",
    help: "Always 1. The labels have the release of slct, the newest cluster version that it knows, and the release of Node.js",
    labelNames: ["version", "cluster_version_max", "node_version"],
    registers: [registry],
  }).set({ version: release, cluster_version_max: newestVersion, node_version: process.versions.node }, 1);
}
