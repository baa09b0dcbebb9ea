/** The figures of the benchmark: kept in one JSON file, and printed as tables. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";

/** The kinds of measurement, with the titles of their tables, in the printed order. */
const titles = {
  workflows:
    "Workflows: rate and costs for each run (W1, W4, W9, W11), child (W5, W7), order (W13) or step; times of a whole run",
  load: "Closed loop",
  open: "Open loop, latency from the time when a request should have begun",
  failover: "The leader killed under load",
  kept: "Runs that a node keeps: own memory is anonymous RSS; memory for each run is the growth in the second half",
  queries: "Queries, and the latency of commits meanwhile",
  full: "Nodes that keep many runs, in turns with empty ones: CPU and tables written are for each run and node",
  guard: "Regression guard",
};
export type Kind = keyof typeof titles;

/** A number, or one number for each node. */
export type Value = number | readonly number[];

/** Each name ends with its unit: `p99Ms`, `rssMiB`. */
export type Values = Readonly<Record<string, Value>>;

export interface Figure {
  readonly kind: Kind;
  /** Unique within its kind. */
  readonly name: string;
  /** When it was measured, ISO 8601. */
  readonly at: string;
  /** The command that measures it again. */
  readonly command: string;
  readonly values: Values;
}

/** The name of a value that was measured on the peer: `peerP99Ms`. */
export function peerName(name: string): string {
  return `peer${name.slice(0, 1).toUpperCase()}${name.slice(1)}`;
}

/** Receives each figure as soon as it is measured. */
export type Found = (name: string, values: Values) => void;

/** A newer figure replaces the older one with the same kind and name. */
export function mergeFigures(older: readonly Figure[], newer: readonly Figure[]): Figure[] {
  const byName = new Map([...older, ...newer].map((one) => [`${one.kind} ${one.name}`, one]));
  return [...byName.values()];
}

export function readFigures(file: string): Figure[] {
  return existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as Figure[]) : [];
}

/** One figure per line, so that two files can be compared. */
export function writeFigures(file: string, figures: readonly Figure[]): void {
  writeFileSync(file, `[\n${figures.map((figure) => JSON.stringify(figure, rounded)).join(",\n")}\n]\n`);
}

/** Rounds measurements to four significant digits, and leaves out NaN, which means that nothing was counted. */
function rounded(_: string, value: unknown): unknown {
  if (typeof value !== "number" || Number.isInteger(value)) return value;
  return Number.isFinite(value) ? Number(value.toPrecision(4)) : undefined;
}

/** One table for each kind. Its columns are the names of the values; NaN means that nothing was counted. */
export function tables(figures: readonly Figure[]): string {
  const kinds = Object.keys(titles) as Kind[];
  return kinds
    .map((kind) => ({ title: titles[kind], rows: figures.filter((one) => one.kind === kind) }))
    .filter(({ rows }) => rows.length > 0)
    .map(({ title, rows }) => `${title}\n${table(rows)}`)
    .join("\n\n");
}

function table(figures: readonly Figure[]): string {
  const columns = [...new Set(figures.flatMap(({ values }) => Object.keys(values)))];
  const rows = figures.map(({ name, values }) => [name, ...columns.map((column) => shown(values[column]))]);
  const lines = [["", ...columns], ...rows];
  const widths = ["", ...columns].map((_, n) => Math.max(...lines.map((line) => line[n]?.length ?? 0)));
  const pad = (text: string, n: number) => (n === 0 ? text.padEnd(widths[n] ?? 0) : text.padStart(widths[n] ?? 0));
  return lines.map((line) => line.map(pad).join("  ").trimEnd()).join("\n");
}

function shown(value: Value = []): string {
  const numbers = typeof value === "number" ? [value] : value;
  return numbers.map((one) => (one < 1000 ? String(Number(one.toPrecision(3))) : one.toFixed(0))).join(" ");
}
