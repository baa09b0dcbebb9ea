/** Counts by status that lead to their lists, and findings in a few words. */
import type { FindingOut } from "../../protocol/http/inspection.ts";
import type { RunSummaryOut } from "../../protocol/http/runs.ts";
import { isAboutWait, useFinding, useSummary, type Counts } from "../data/summary.ts";
import { Icon, type Glyph } from "./icon.tsx";
import { Button, Progress } from "./page.tsx";
import { problemLabels } from "./problems.ts";

type StripProps<S> = {
  of: readonly S[];
  counts: Counts<S> | undefined;
  current?: string;
  urlOf: (query: { status: string }) => string;
};

export function Strip<S extends Glyph>({ of, counts, current, urlOf }: StripProps<S>) {
  const links = of.map((status) => (
    <a href={urlOf({ status: status === current ? "" : status })} aria-current={status === current}>
      <Icon of={status} /> {status} <b>{counts?.text(status) ?? "–"}</b>
    </a>
  ));
  return <div class="strip">{links}</div>;
}

/** A run whose step is retried has that as its status, since its wait is no ordinary one. */
export function RunStatus({ run: { Status, Problem, Blocker } }: { run: RunSummaryOut }) {
  const status = Problem?.Code === "retrying" && Status !== "paused" ? "retrying" : Status;
  const isStuck = Problem?.Code === "stuck" || Blocker !== undefined;
  return (
    <span class="status">
      <Icon of={isStuck ? "problem" : status} /> {status}
    </span>
  );
}

export const glyphOf = ({ Kind }: FindingOut): Glyph =>
  isAboutWait(Kind) || Kind === "failed" || Kind === "retrying" || Kind === "owed" ? Kind : "problem";

export function brief(finding: FindingOut) {
  const { Kind, Members } = finding;
  const texts = {
    circle: `Cycle of ${Members.length}`,
    orphan: "No partner",
    full: "Nobody receives",
    failed: "Failed",
    undelivered: "Undelivered",
    unread: "Unread value",
    returned: "Returned value",
    stopped: "Limit at 0",
  };
  return (
    <span class="flag bad">
      <Icon of={glyphOf(finding)} /> {{ ...problemLabels, ...texts }[Kind]}
    </span>
  );
}

export function Flag({ about }: { about: (finding: FindingOut) => boolean }) {
  const finding = useFinding(about);
  return finding && brief(finding);
}

/** Tells if the search for findings still runs, has failed, or has left something out. */
export function Coverage() {
  const { findings, lookFurther } = useSummary();
  if (findings.error || !findings.data?.rest.length) return <Progress of={findings} />;
  return (
    <p class="row soft">
      Only the latest failures and the longest waits were examined. <Button text="Look further" run={lookFurther} />
    </p>
  );
}
