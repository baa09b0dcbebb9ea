/**
 * The report of a check, and the grouping of runs that have the same problem. Its size does not grow with the number of
 * runs.
 */

/** What a check has found. */
export interface CheckReport {
  /** False if a finding has the verdict `breaks`. */
  readonly ok: boolean;
  /** The findings, in the order `breaks`, `warn`, `keep`, `remove`. */
  readonly findings: readonly CheckFinding[];
  readonly checked: CheckCounts;
}

/** How many runs a check has looked at. */
export interface CheckCounts {
  readonly open: number;
  readonly completed: number;
  readonly failed: number;
  /** Open runs that are not for this code: ignored workflows, other namespaces and queues, and the SDK's own runs. */
  readonly skipped: number;
}

/** A problem that some runs share, or a part of the code that only old runs need. */
export interface CheckFinding {
  readonly verdict: "breaks" | "warn" | "keep" | "remove";
  /** `keep` and `remove` are about a `version`, or about the calls of `p.since` with one. */
  readonly code:
    | "no_workflow"
    | "no_version"
    | "no_activity"
    | "mismatch"
    | "ends"
    | "bug"
    | "unreadable"
    | "unknown_step"
    | "not_repeatable"
    | "more"
    | "version"
    | "since";
  readonly workflow: string;
  /** The version of the runs, or the version to keep or remove. It is empty if it is not known. */
  readonly version: string;
  /** How many runs the finding concerns, and the IDs of up to ten. */
  readonly count: number;
  readonly runs: readonly string[];
  /** The line of the code, such as `order.ts:19`. */
  readonly place?: string;
  /** The whole finding in one line, for people. */
  readonly message: string;
}

/** What is wrong with one run. */
export interface Problem extends Pick<CheckFinding, "code"> {
  readonly text: string;
  readonly place?: string | undefined;
  /** The key by which equal problems are grouped, if their texts differ in IDs or values. */
  readonly cause?: string;
  readonly isWarning?: boolean;
  /** The worker of the run may be about to record that it begins another step. */
  readonly isGuess?: boolean;
}

/** The run that has a problem. */
export interface Subject extends Pick<CheckFinding, "workflow" | "version"> {
  readonly id: string;
  readonly status: "open" | "completed" | "failed";
}

const examplesMax = 10;
const groupsMax = 100;
const further: Problem = { code: "more", text: `further problems, beyond the first ${groupsMax}` };

/** A number of runs, with the first of their IDs. */
export class Tally {
  count = 0;
  runs: readonly string[] = [];

  add(id: string): void {
    this.count += 1;
    this.runs = [...this.runs, id].sort().slice(0, examplesMax);
  }
}

interface Group {
  readonly verdict: "breaks" | "warn";
  readonly tally: Tally;
  /** The run with the lowest ID, so that a report does not depend on the order of the replays. */
  example: { readonly subject: Subject; readonly problem: Problem };
}

export class Problems {
  readonly #groups = new Map<string, Group>();

  add(subject: Subject, given: Problem): void {
    const { id, status, workflow, version } = subject;
    const cause = JSON.stringify([workflow, version, given.code, given.place, given.cause ?? given.text]);
    if (status === "completed" && this.#groups.has(`open ${cause}`)) return;
    const verdict = given.isWarning || status === "failed" ? "warn" : "breaks";
    const hasRoom = this.#groups.size < groupsMax || this.#groups.has(`${status} ${cause}`);
    const key = `${status} ${hasRoom ? cause : verdict}`;
    const example = { subject, problem: hasRoom ? given : further };
    const group = this.#groups.get(key) ?? { verdict, tally: new Tally(), example };
    this.#groups.set(key, group);
    group.tally.add(id);
    if (id < group.example.subject.id) group.example = example;
  }

  get findings(): CheckFinding[] {
    return Array.from(this.#groups.values(), findingOf);
  }
}

function findingOf({ verdict, tally: { count, runs }, example: { subject, problem } }: Group): CheckFinding {
  const { id, status, workflow, version } = subject;
  const { code, text, place } = problem;
  const who = `${counted(count, status === "open" ? "run" : `${status} run`)}, ${count > 1 ? "such as " : ""}${id}`;
  const lead = {
    open: who,
    completed: `open runs that take the way of ${who}`,
    failed: `a retry of ${who}`,
  }[status];
  const message = `${lead}: ${text}${place === undefined ? "" : ` (${place})`}`;
  return { verdict, code, workflow, version, count, runs, ...(place !== undefined && { place }), message };
}

export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

export function reportOf(found: readonly CheckFinding[], checked: CheckCounts): CheckReport {
  const rankOf = ({ verdict }: CheckFinding) => ["breaks", "warn", "keep", "remove"].indexOf(verdict);
  const findings = found.toSorted(
    (one, other) => rankOf(one) - rankOf(other) || other.count - one.count || one.message.localeCompare(other.message),
  );
  return { ok: findings.every(({ verdict }) => verdict !== "breaks"), findings, checked };
}
