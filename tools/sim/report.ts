/**
 * The figures of a batch, and the table of the planted bugs.
 */
import type { Bug } from "./bugs/bug.ts";
import type { Hunt } from "./bugs/hunt.ts";
import type { DiskFigures } from "./cluster/real-records.ts";
import type { Summary } from "./summary.ts";

/** The content of the file that `--json` writes. */
export interface Figures {
  readonly commit: string;
  readonly firstSeed: number;
  readonly seeds: number;
  readonly violations: number;
  /** Simulated hours of all seeds together. */
  readonly simulatedHours: number;
  readonly events: number;
  /** The events per second of processor time, with all checks. */
  readonly eventsPerSecond: number;
  readonly seedsPerMinute: number;
  /** Simulated time divided by processor time. */
  readonly timesRealTime: number;
  readonly committed: number;
  readonly leaders: number;
  readonly snapshotsInstalled: number;
  readonly memberChanges: number;
  readonly responsesChecked: number;
  readonly endsUnknown: number;
  /** Seeds with real stores, and what happened on their disks. */
  readonly realSeeds: number;
  readonly disks: DiskFigures;
  /** Faults that happened, by kind. */
  readonly faults: Readonly<Record<string, number>>;
}

export function figuresOf(summaries: readonly Summary[], commit: string): Figures {
  const sum = (of: (one: Summary) => number): number => summaries.reduce((total, one) => total + of(one), 0);
  const cpuSeconds = sum((one) => one.cpuSeconds);
  const simulatedSeconds = sum((one) => one.simulatedMs) / 1000;
  const events = sum((one) => one.events);
  const faults = new Map<string, number>();
  for (const one of summaries) {
    for (const [kind, count] of Object.entries(one.faults)) faults.set(kind, (faults.get(kind) ?? 0) + count);
  }
  return {
    commit,
    firstSeed: summaries[0]?.seed ?? 0,
    seeds: summaries.length,
    violations: summaries.filter(({ violation }) => violation !== undefined).length,
    simulatedHours: Number((simulatedSeconds / 3600).toFixed(1)),
    events,
    eventsPerSecond: Math.round(events / cpuSeconds),
    seedsPerMinute: Math.round((60 * summaries.length) / cpuSeconds),
    timesRealTime: Math.round(simulatedSeconds / cpuSeconds),
    committed: sum((one) => one.committed),
    leaders: sum((one) => one.leaders),
    snapshotsInstalled: sum((one) => one.installed),
    memberChanges: sum((one) => one.changed),
    responsesChecked: sum((one) => one.responded),
    endsUnknown: sum((one) => one.unknown),
    realSeeds: sum((one) => (one.disks === undefined ? 0 : 1)),
    disks: {
      openings: sum(({ disks }) => disks?.openings ?? 0),
      views: sum(({ disks }) => disks?.views ?? 0),
      merges: sum(({ disks }) => disks?.merges ?? 0),
    },
    faults: Object.fromEntries([...faults].sort(([a], [b]) => (a < b ? -1 : 1))),
  };
}

export function textOf(figures: Figures): string {
  const faults = Object.entries(figures.faults).map(([kind, count]) => `${kind} ${count}`);
  const { openings, views, merges } = figures.disks;
  return [
    `${figures.seeds} seeds, ${figures.violations} broke an invariant`,
    `${figures.events} events, ${figures.eventsPerSecond} per second and core; ${figures.seedsPerMinute} seeds per minute and core`,
    `${figures.simulatedHours} simulated hours, ${figures.timesRealTime} times as fast as real time on one core`,
    `${figures.committed} entries committed, ${figures.leaders} leaders, ${figures.snapshotsInstalled} snapshots installed, ${figures.memberChanges} changes of the members`,
    `${figures.responsesChecked} responses checked, ${figures.endsUnknown} requests with an unknown result`,
    `${figures.realSeeds} seeds on real disks: ${openings} stores opened, ${views} views, ${merges} merges`,
    `faults: ${faults.join(", ") || "none"}`,
  ].join("\n");
}

/** @param hunts by name of the bug */
export function bugTable(bugs: readonly Bug[], hunts: ReadonlyMap<string, Hunt>): string {
  const rows = bugs.flatMap(({ name, why }) => {
    const found = hunts.get(name);
    if (found === undefined) return [];
    const each = found.seeds.map((count) => count ?? "not found").join(", ");
    return [`| ${name} | ${why} | ${median(found.seeds)} | ${each} | ${found.caughtBy.join(", ")} |`];
  });
  return ["| bug | what goes wrong | median seeds | each start | caught by |\n|---|---|---:|---|---|", ...rows].join(
    "\n",
  );
}

/** A start that found nothing counts as the largest value. */
function median(seeds: readonly (number | undefined)[]): string {
  const sorted = seeds.map((one) => one ?? Infinity).sort((a, b) => a - b);
  const middle = sorted[Math.floor(sorted.length / 2)] ?? Infinity;
  return middle === Infinity ? "not found" : String(middle);
}
