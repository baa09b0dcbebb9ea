/** The targets, and by how much the figures miss them. */
import { type Figure, type Values } from "./figures.ts";
import { figureName, nodesText, workflowLoads } from "./workflows/workloads.ts";

interface Bound {
  /** Name of the value in the figure. */
  readonly value: string;
  readonly what: string;
  readonly unit: string;
  readonly digits: number;
  readonly atLeast?: number;
  readonly atMost?: number;
}

interface Target {
  readonly measure: string;
  /** Kind and name of the figure. */
  readonly figure: string;
  readonly bounds: readonly Bound[];
}

function ratio(peer: string, atLeast: number): Bound {
  return { value: "ratio", what: `× ${peer}`, unit: "", digits: 2, atLeast };
}

function limit(value: string, what: string, unit: string, atMost: number, digits = 2): Bound {
  return { value, what, unit, digits, atMost };
}

const workflowTargets = [1, 3].map(nodesText).flatMap((where) =>
  workflowLoads.map((load): [string, Target] => [
    `${load.label}, ${where}`,
    {
      measure: `${load.name}, for each ${load.unit}`,
      figure: `workflows ${figureName(load, 64, where)}`,
      bounds: [ratio("the faster peer", load.aim)],
    },
  ]),
);

const targets: Readonly<Record<string, Target>> = {
  ...Object.fromEntries(workflowTargets),
  M1: {
    measure: "memory of a node at a million finished runs of ten steps, against half a million",
    figure: "kept finished runs, 1 node, each of 1000000",
    bounds: [limit("heapRatio", "× the heap", "", 1.1), limit("ownRatio", "× the anonymous RSS", "", 1.1)],
  },
  V5: {
    measure: "timers of 100 ms created and fired",
    figure: "load timers 100 ms, c=64",
    bounds: [
      { value: "perSecond", what: "timers", unit: "/s", digits: 0, atLeast: 5000 },
      limit("firedLateP99Ms", "late p99", " ms", 50, 0),
    ],
  },
  V6: {
    measure: "one PUT after the other, 256 B",
    figure: "load create 256 B, c=1",
    bounds: [limit("p50Ms", "p50", " ms", 1.5), limit("p99Ms", "p99", " ms", 6)],
  },
  V8: {
    measure: "an operation at 10 M blocked selects against 10 k",
    figure: "scale parked selects 10000000",
    bounds: [
      limit("costRatio", "× the CPU", "", 1.3),
      limit("rssMiB", "RSS", " MiB", 1024, 0),
      limit("diskGb", "disk", " GB", 10),
    ],
  },
  V9: {
    measure: "restart of a node that holds 10 M states, until `/readyz`",
    figure: "scale parked selects 10000000",
    bounds: [limit("restartSeconds", "after", " s", 10, 1)],
  },
  V10: {
    measure: "leader killed under load: nothing acknowledged is lost, writes resume",
    figure: "failover leader killed, c=64",
    bounds: [limit("p99Ms", "p99", " ms", 1500, 0), limit("lost", "lost", "", 0, 0)],
  },
  V11: {
    measure: "idle with 1 M blocked selects",
    figure: "scale parked selects 1000000",
    bounds: [limit("idlePercent", "busiest node", " % of a core", 3, 1), limit("idleEntries", "entries", "", 0, 0)],
  },
  V12: {
    measure: "poll and commit at 1 M pending states against 100",
    figure: "scale pending states 1000000",
    bounds: [limit("costRatio", "× the CPU", "", 1.3)],
  },
  V15: {
    measure: "the largest requests: the longest time in which a node does nothing else, and small requests meanwhile",
    figure: "steps the worst of all",
    bounds: [limit("stepCpuMaxMs", "CPU", " ms", 20, 0), limit("smallP99Ms", "p99", " ms", 250, 0)],
  },
};

/** The rows of a Markdown table, one for each target of which `figures` has all values. */
export function judgedRows(figures: readonly Figure[]): string[] {
  return Object.entries(targets).flatMap(([id, target]) => {
    const figure = figures.find(({ kind, name }) => `${kind} ${name}` === target.figure);
    if (figure === undefined || target.bounds.some(({ value }) => Number.isNaN(highest(figure.values, value))))
      return [];
    const wanted = target.bounds.map(({ what, unit, atLeast, atMost }) =>
      atLeast === undefined ? `${what} ≤ ${atMost}${unit}` : `${what} ≥ ${atLeast}${unit}`,
    );
    return `| ${[id, target.measure, wanted.join(", "), ...measured(target, figure)].join(" | ")} |`;
  });
}

/** The last cells of a row: measured values, values of the peer, verdict, command and date. */
function measured({ bounds }: Target, { kind, values, command, at }: Figure): string[] {
  const worst = Math.min(...bounds.map((bound) => margin(bound, highest(values, bound.value))));
  const verdict = worst >= 0 ? "met" : `missed by ${(-worst * 100).toFixed(0)} %`;
  const own = bounds.map((bound) => shown(bound, highest(values, bound.value))).join(", ");
  const peer = kind === "workflows" ? `peer ${highest(values, "peerPerSecond").toFixed(0)}/s` : "";
  return [own, peer, verdict, `\`${command}\``, at.slice(0, 10)];
}

/** The distance from the bound, as a share of it. Below 0, the target is missed. */
function margin({ atLeast, atMost = Infinity }: Bound, value: number): number {
  if (atLeast !== undefined) return value / atLeast - 1;
  return atMost === 0 ? -value : 1 - value / atMost;
}

/** The highest value of all nodes; NaN without a value. */
function highest(values: Values, name: string): number {
  return Math.max(...[values[name] ?? NaN].flat());
}

function shown({ what, unit, digits }: Bound, value: number): string {
  return `${what} ${value.toFixed(digits)}${unit}`;
}
