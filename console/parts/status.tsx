/** Counts by status that lead to their lists, and findings in a few words. */
import type { FindingOut } from "../../protocol/inspection.js";
import { searchUrl } from "../data/route.js";
import { statuses, useFinding, useSummary, type Counts } from "../data/summary.js";
import { Icon } from "./icon.js";
import { Button, Progress } from "./page.js";

export function Strip({ counts, q = "", current }: { counts: Counts | undefined; q?: string; current?: string }) {
  const links = statuses.map((status) => (
    <a
      href={`${searchUrl("processes", q)}&status=${status === current ? "" : status}`}
      aria-current={status === current}
    >
      <Icon of={status} /> {status} <b>{counts?.text(status) ?? "–"}</b>
    </a>
  ));
  return <div class="strip">{links}</div>;
}

export function brief({ Kind, Members }: FindingOut) {
  const texts = {
    circle: `Circle of ${Members.length}`,
    orphan: "No partner",
    full: "Nobody receives",
    failed: "Failed",
  };
  return (
    <span class="flag bad">
      <Icon of={Kind} /> {texts[Kind]}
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
