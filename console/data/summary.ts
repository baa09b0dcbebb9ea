/** What all views know of the cluster: the counts by status, and the findings. */
import { createContext } from "preact";
import { useContext, useState } from "preact/hooks";
import type { CountsOut, Status } from "../../protocol/answers.js";
import type { FindingOut } from "../../protocol/inspection.js";
import { pace, readList, useLive, type Get } from "./live.js";
import { scopes, settings } from "./session.js";

export const statuses = ["waiting", "pending", "running", "paused", "failed", "done"] as const;

export async function readCounts(get: Get, { prefix, label }: { prefix?: string; label?: string } = {}) {
  const asked = scopes(prefix).map((prefix) =>
    get<CountsOut>("/state", { prefix, label, counts: true, limit: 1, data: false }),
  );
  const parts = await Promise.all(asked);
  const sum = (some: readonly Status[]) =>
    parts.flatMap(({ Counts }) => some.map((one) => Counts[one])).reduce((a, b) => a + b, 0);
  // Without an index for the prefix, the node has visited each state.
  if (label ? scopes().some(Boolean) : parts.some(({ Minutes }) => !Minutes)) get.restMs += sum(statuses);
  const orMore = parts.every(({ Complete }) => Complete) ? "" : "+";
  const text = (status?: Status) => sum(status ? [status] : statuses).toLocaleString("en") + orMore;
  return { text, total: sum(statuses), minutes: parts.flatMap(({ Minutes = [] }) => Minutes) };
}
export type Counts = Awaited<ReturnType<typeof readCounts>>;

/** A finding that stands for all of its `Members`. */
function fold(findings: FindingOut[]): FindingOut[] {
  const likeness = ({ Kind, Error = "", Chan = Error }: FindingOut, n: number) =>
    Kind === "failed" || Kind === "orphan" ? Kind + Chan.replace(/[\da-f]*\d[\da-f]*/g, "") : n;
  const groups = Map.groupBy(
    findings.toSorted((a, b) => a.Since - b.Since),
    likeness,
  );
  return [...groups.values()].map((all) => ({ ...all[0]!, Members: all.flatMap(({ Members }) => Members) }));
}

export function useNewSummary() {
  const [pages, setPages] = useState(2);
  const source = { path: "/findings", member: "Findings", query: { older: settings["older"] }, limit: 1000 * pages };
  const findings = useLive((get) => readList<FindingOut>(get, source, pages), pace.slow, pages);
  const counts = useLive(readCounts, pace.steady);
  return { counts, findings, things: fold(findings.data?.items ?? []), pages, lookFurther: () => setPages(4 * pages) };
}

export const Summary = createContext<ReturnType<typeof useNewSummary> | undefined>(undefined);
export const useSummary = () => useContext(Summary)!;
export const useFinding = (test: (finding: FindingOut) => boolean) => useSummary().findings.data?.items.find(test);
