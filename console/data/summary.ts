/** Counts by status, and what all views know of the cluster: its health, its holds and the findings. */
import { createContext } from "preact";
import { useContext, useState } from "preact/hooks";
import type { CountsOut, Status } from "../../protocol/http/responses.ts";
import type { HealthOut } from "../../protocol/health.ts";
import type { HoldsOut } from "../../protocol/http/holds.ts";
import type { FindingOut } from "../../protocol/http/inspection.ts";
import { scopesOf } from "../../protocol/frozen/names.ts";
import { runStatuses, type RunsOut, type RunStatusFilter } from "../../protocol/http/runs.ts";
import { pace, readList, useLive, type Get } from "./live.ts";
import { looksLikeRun } from "./route.ts";
import { scopes, settings } from "./session.ts";
import { thingsOf } from "./things.ts";

export const statuses = ["waiting", "pending", "running", "paused", "failed", "done"] as const;

export const runFilters = [
  "running",
  "pending",
  "waiting",
  "retrying",
  "paused",
  "failed",
  "owed",
  "completed",
  "cancelled",
  "terminated",
] as const;

/** `text` is the sum of some statuses, or of all. */
export type Counts<S> = { readonly text: (...some: S[]) => string; readonly total: number };

export function countsOf<S extends string>(
  parts: { Counts?: Partial<Record<S, number>>; Complete?: boolean }[],
  all: readonly S[],
): Counts<S> {
  const sum = (some: readonly S[]) =>
    parts.flatMap(({ Counts }) => some.map((one) => Counts?.[one] ?? 0)).reduce((a, b) => a + b, 0);
  const orMore = parts.every(({ Complete }) => Complete) ? "" : "+";
  return { text: (...some) => sum(some.length > 0 ? some : all).toLocaleString("en") + orMore, total: sum(all) };
}

export type RunFilter = { prefix?: string; label?: string[]; since?: number | string; before?: number | string };

export async function readRunCounts(get: Get, filter: RunFilter = {}) {
  const asked = scopes(filter.prefix).map((prefix) =>
    get<RunsOut>("/run", { ...filter, prefix, counts: true, limit: 1 }),
  );
  const counts = countsOf<RunStatusFilter>(await Promise.all(asked), runStatuses);
  // Without an index for the filter, the node has visited each run.
  const hasIndex = scopes(filter.prefix).every(isIndexed) && !filter.since && !filter.before && !filter.label?.[1];
  if (!hasIndex) get.restMs += counts.total;
  return counts;
}

/** Whether the node keeps counts, and an order by time, for this prefix. */
export const isIndexed = (prefix: string) => scopesOf(prefix).includes(prefix);

export async function readCounts(get: Get, { prefix, label }: { prefix?: string; label?: string } = {}) {
  const asked = scopes(prefix).map((prefix) =>
    get<CountsOut>("/state", { prefix, label, counts: true, limit: 1, data: false }),
  );
  const parts = await Promise.all(asked);
  const counts = countsOf<Status>(parts, statuses);
  // Without an index for the prefix, the node has visited each state.
  if (label ? scopes().some(Boolean) : parts.some(({ Minutes }) => !Minutes)) get.restMs += counts.total;
  return { ...counts, minutes: parts.flatMap(({ Minutes = [] }) => Minutes) };
}

/** The other kinds are about the code or the workers of a run. */
export const isAboutWait = (kind: FindingOut["Kind"]) => kind === "circle" || kind === "orphan" || kind === "full";

export function useNewSummary() {
  const [pages, setPages] = useState(2);
  const source = { path: "/findings", member: "Findings", query: { older: settings["older"] }, limit: 1000 * pages };
  const findings = useLive((get) => readList<FindingOut>(get, source, pages), pace.slow, pages);
  const { stuck = [], failed = [] } = Object.groupBy(findings.data?.items ?? [], ({ Ended, Members }) =>
    Ended && Members.every(looksLikeRun) ? "failed" : "stuck",
  );
  const health = useLive((get) => get<HealthOut>("/cluster/health"), pace.steady);
  const holds = useLive((get) => get<HoldsOut>("/hold"), pace.steady).data?.Holds ?? [];
  const problems = health.data?.Problems ?? [];
  // A hold stands for the runs that it holds.
  const things = thingsOf(stuck.filter(({ Kind }) => Kind !== "held"));
  const failures = thingsOf(failed);
  return {
    findings,
    things,
    failures,
    problems,
    holds,
    /** False while a read has no response. Then nothing may be called calm. */
    isKnown: [health, findings].every(({ data, error }) => data && !error),
    needs: problems.length + holds.length + things.length + failures.length,
    pages,
    lookFurther: () => setPages(4 * pages),
  };
}

export const Summary = createContext<ReturnType<typeof useNewSummary> | undefined>(undefined);
export const useSummary = () => useContext(Summary)!;
export const useFinding = (test: (finding: FindingOut) => boolean) => useSummary().findings.data?.items.find(test);
