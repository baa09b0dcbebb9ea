/**
 * Metrics of the host. They are 0 while it has no thread.
 */
import { Counter, Gauge, type Registry } from "prom-client";
import { errorCodes } from "../../protocol/errors.ts";
import type { Counts } from "./messages.ts";

export interface HostMetrics {
  readonly countEnd: (code: string) => void;
  readonly restarts: Counter;
}

const gauges: readonly (readonly [keyof Counts, name: string, help: string])[] = [
  ["sessions", "slct_host_sessions", "Open sessions of workers in other languages; at most --host-sessions"],
  ["executions", "slct_host_executions", "Executions of workflows that the host keeps for its sessions"],
  [
    "heldBytes",
    "slct_host_held_bytes",
    "Memory that the host counts for the runs of its sessions; at most a quarter of --host-memory",
  ],
  ["heapBytes", "slct_host_heap_bytes", "Heap that the thread of the host uses, garbage included"],
];

const endCodes: ReadonlySet<string> = new Set([...errorCodes, "stopped"]);

export function measureHost(registry: Registry, read: () => Counts): HostMetrics {
  const registers = [registry];
  for (const [count, name, help] of gauges) {
    new Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(read()[count]);
      },
    });
  }
  const ended = new Counter({
    name: "slct_host_sessions_ended_total",
    help: "Sessions that have ended, by the code of their last line",
    labelNames: ["code"] as const,
    registers,
  });
  const restarts = new Counter({
    name: "slct_host_restarts_total",
    help: "Threads of the host that have died or hung. The next session starts a new one",
    registers,
  });
  return { countEnd: (code) => ended.inc({ code: endCodes.has(code) ? code : "other" }), restarts };
}
