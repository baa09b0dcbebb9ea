/**
 * Finds the forks and the originals that have worked next to a run. Their keys differ from those of the run, so a repair
 * could do their work a second time.
 */
import { errorOf } from "../../format/format.ts";
import { behindCompensation, type Rewind } from "../../rules/rewind/rewind.ts";
import { copiedLength, isWork, type Risk } from "../../rules/rewind/risks.ts";
import type { RunView } from "../../views/summary.ts";
import { journalOf } from "../rewind/children/children.ts";
import { loadOther } from "../rewind/children/descendants.ts";
import type { StateApi } from "../service.ts";
import { apart, hasEnded, ignoring } from "../states.ts";
import { forksOf, originalsOf } from "./records.ts";

/** A repair reads only this many of the latest forks. */
const readMax = 20;

/**
 * Only a plain retry and a settlement promise that no finished work happens again, so only those are refused. With any
 * other repair, the user has named the step.
 *
 * @returns the risks that refuse the repair, and those that only warn
 */
export async function repeatsOfForks(service: StateApi, plan: Rewind): Promise<{ risks: Risk[]; warnings: Risk[] }> {
  const { view, way, request } = plan;
  if (way === "compensate" || request.verb === "fork" || request.verb === "resume") return { risks: [], warnings: [] };
  const advice = `If the other run replaces it, leave ${view.state.ID} as it is.`;
  const found = [...(await ofForks(service, view)), ...(await ofOriginals(service, view))];
  const risks = found.map((why): Risk => ({
    kind: "forked",
    why: `${why} Work that both runs do happens twice.`,
    advice,
  }));
  return request.from === undefined ? { risks, warnings: [] } : { risks: [], warnings: risks };
}

async function ofForks(service: StateApi, { state, space }: RunView): Promise<string[]> {
  const forks = await forksOf(service, state.ID);
  const found = forks.length > readMax ? [`${state.ID} has more forks than the ${readMax} that a repair reads.`] : [];
  for (const id of forks.slice(-readMax)) {
    const fork = await loadOther(service, space + id);
    // Another run may have got the ID.
    const isGone = fork === undefined || (fork.run !== undefined && fork.run.retried?.forkOf === undefined);
    const what = isGone ? "is deleted or cannot be read" : await workOf(service, fork);
    if (what !== undefined) found.push(`${space}${id} is a fork of ${state.ID}, and ${what}.`);
  }
  return found;
}

/** A fork repeats the work of its original on purpose, so only a later retry of the original counts. */
async function ofOriginals(service: StateApi, view: RunView): Promise<string[]> {
  const found: string[] = [];
  for (const original of await originalsOf(service, view, view.run?.retried?.forkOf)) {
    const { error, step, at = 0 } = original.run?.retried ?? {};
    const isRetried = error !== undefined && step === undefined;
    if (!isRetried || Math.min(at, original.state.UpdatedAt) < view.state.CreatedAt) continue;
    const what = await workOf(service, original);
    if (what !== undefined)
      found.push(`${original.state.ID} is the original of ${view.state.ID}, was retried, and ${what}.`);
  }
  return found;
}

/** @returns the predicate of a sentence, or undefined if the run has ended with an error and has left no work of its own */
async function workOf(service: StateApi, other: RunView): Promise<string | undefined> {
  if (other.status === "completed") return "has completed";
  if (!hasEnded(other)) return "is still open";
  const reading = apart(service, (own) => journalOf(own, other));
  const data = await reading.catch(ignoring("version_mismatch", "not_found", "too_large"));
  if (data === undefined) return "has no journal that shows its work";
  if (behindCompensation(data.journal).length > 0) return undefined;
  const own = data.journal.slice(copiedLength(data, data.journal));
  const last = own.findLast((entry) => isWork(entry) && (errorOf(entry) === undefined || entry.is === "loop"));
  return last && `has executed "${last.is}"`;
}
