/**
 * Finds out whether a repair of an original would repeat work that its forks have done.
 */
import { resultOwner } from "../../../protocol/frozen/names.js";
import { closedChannelOf, errorOf, readAs } from "../../format/format.js";
import type { JournalEntry } from "../../format/run.js";
import { behindCompensation, type Rewind } from "../../rules/rewind/rewind.js";
import { copiedLength, type Risk } from "../../rules/rewind/risks.js";
import type { RunView } from "../../views/summary.js";
import { journalOf } from "../rewind/children.js";
import { loadOther } from "../rewind/descendants.js";
import type { StateApi } from "../service.js";
import { apart, ignoring } from "../states.js";
import { forksOf } from "./records.js";

/** A repair reads only this many of the latest forks. */
const readMax = 20;

interface Finding {
  readonly why: string;
  /** The fork has done the very work that has failed in the original, and has not compensated it. */
  readonly isCertain: boolean;
}

/**
 * Only a plain retry promises that no finished work happens again, so only that is refused. With any other repair, the
 * user has named the step.
 *
 * @returns the risks that refuse the repair, and those that only warn
 */
export async function repeatsOfForks(service: StateApi, plan: Rewind): Promise<{ risks: Risk[]; unknown: Risk[] }> {
  const { view, way, request, removed } = plan;
  if (way === "compensate" || request.verb === "fork") return { risks: [], unknown: [] };
  const findings = await findingsOf(service, view, new Set(removed.map(({ op }) => op)));
  const refuses = ({ isCertain }: Finding) => isCertain && request.verb === "retry" && request.from === undefined;
  const riskOf = ({ why }: Finding): Risk => ({
    kind: "replaced",
    why,
    advice: `If the fork replaces ${view.state.ID}, leave that run as it is.`,
  });
  return { risks: findings.filter(refuses).map(riskOf), unknown: findings.filter((one) => !refuses(one)).map(riskOf) };
}

/** @param dropped the operations that the original would execute again */
async function findingsOf(service: StateApi, original: RunView, dropped: ReadonlySet<string>): Promise<Finding[]> {
  const { state, space } = original;
  const forks = (await service.has("atomicChanges")) ? await forksOf(service, state.ID) : [];
  const findings: Finding[] = [];
  if (forks.length > readMax) {
    const why = `${state.ID} has ${forks.length} forks, and only the last ${readMax} were checked for work that would happen twice.`;
    findings.push({ why, isCertain: false });
  }
  for (const id of forks.slice(-readMax)) {
    const found = await apart(service, (own) => workOf(own, space + id, dropped));
    if (found === undefined) continue;
    const outcome = found.isCertain ? "would happen twice" : "may happen twice";
    findings.push({ ...found, why: `${space}${id} is a fork of ${state.ID}, and ${found.why}. So work ${outcome}.` });
  }
  return findings;
}

/** Here `why` is the predicate of a sentence about the fork. */
async function workOf(service: StateApi, id: string, dropped: ReadonlySet<string>): Promise<Finding | undefined> {
  const fork = await loadOther(service, id);
  if (fork === undefined) return { why: "is deleted or cannot be read", isCertain: false };
  const { run, done, status } = fork;
  // Another run has got the ID.
  if (run !== undefined && run.retried?.forkOf === undefined) return { why: "is deleted", isCertain: false };
  if (status === "completed") return { why: "has completed", isCertain: true };
  // A fork that changes during the read must not keep its original from being repaired.
  const data = await journalOf(service, fork).catch(ignoring("version_mismatch", "not_found", "too_large"));
  if (data === undefined) return { why: `is ${status}`, isCertain: false };
  if (behindCompensation(data.journal).length > 0) return undefined;
  const finished = data.journal.slice(copiedLength(data, data.journal)).filter(isFinishedWork);
  const repeated = finished.find(({ op }) => dropped.has(op));
  const named = repeated ?? finished.at(-1);
  if (named) return { why: `has finished "${named.is}"`, isCertain: repeated !== undefined };
  return done ? undefined : { why: "is still open", isCertain: false };
}

function isFinishedWork(entry: JournalEntry): boolean {
  const isResult = readAs(entry, "step", "loop") !== undefined || resultOwner(closedChannelOf(entry)) !== undefined;
  return isResult && errorOf(entry) === undefined;
}
