/**
 * Reads the runs whose starts the code makes again, at any depth, and changes none.
 *
 * A journal has the ID of a child, but not how the code has computed it. If the code gives the same ID again, it gets the
 * old result, even if a compensation has reversed that work. If it gives another one, the work happens twice. So a rewind
 * that drops the start of such a child is a risk.
 */
import { isMessage, typeOf } from "../../../../protocol/names.ts";
import { readAs } from "../../../format/format.ts";
import type { JournalEntry } from "../../../format/run.ts";
import { hasForgottenChildren, isInterrupted } from "../../../rules/rewind/children.ts";
import { droppedStarts, repeatedLoops } from "../../../rules/rewind/dropped-work.ts";
import { stepsOfLoops, workOfDescendant } from "../../../rules/rewind/dry-run.ts";
import { behindCompensation, type Rewind } from "../../../rules/rewind/rewind.ts";
import { reusedChildRisk, uncheckedRisk, unlistedChildrenRisk, type Risk } from "../../../rules/rewind/risks.ts";
import { ValuesOfChildren } from "../../../rules/rewind/child-values.ts";
import type { RunView } from "../../../views/summary.ts";
import { hiddenSteps } from "../../repairs/outline.ts";
import type { StateApi } from "../../service.ts";
import { hasEnded, ignoring } from "../../states.ts";
import { journalOf } from "./children.ts";
import { allChildrenOfLoops, mayHaveStarted } from "./descendants.ts";
import { repeatedRuns, startsIn, type Start } from "../repeated-runs.ts";
import type { Report } from "../report.ts";

/**
 * Adds the work of the dropped children to the report, and finds those that the next start would find.
 *
 * @param named further children with IDs from the code that the next start would find, without their namespace
 * @param restarted the starts that stay in the journal, and that the code makes again nevertheless
 */
export async function reportDescendants(
  service: StateApi,
  plan: Rewind,
  report: Report,
  { named, restarted = [] }: { readonly named: readonly string[]; readonly restarted?: readonly JournalEntry[] },
): Promise<{ readonly reused: string[]; readonly risks: Risk[] }> {
  const { view, data, journal, aside } = plan;
  const kept = new Set(journal.map(({ child }) => child));
  const dropped = droppedStarts(plan).filter(({ child }) => !kept.has(child));
  const loops = repeatedLoops(plan);
  const iterated = hasForgottenChildren(data) ? await allChildrenOfLoops(service, view, loops) : undefined;
  const forgotten = (iterated?.children ?? []).map((child) => ({ ...child, parent: view.ownId, hasOutcome: false }));
  const starts = [...startsIn(view.ownId, data.seed, [...dropped, ...restarted]), ...forgotten];
  const reused = new Set(named.filter((id) => !kept.has(id)));
  const setAside = new Set(
    starts.flatMap(({ id, op = "" }) => (aside.has(op.replace(/@.*/, "")) || aside.has(op) ? id : [])),
  );
  // A compensation has started these runs, or one above them. They run again only after another failure.
  const compensating = new Set(plan.compensating.map(({ child }) => child));
  // These runs have compensated, or are below one that has.
  const reversed = new Set(plan.hasCompensated ? [view.ownId] : []);
  const hiding = iterated?.isComplete === false ? [view.ownId] : [];
  // These runs are found again, or are below one that is. They matter because the user may delete that one.
  const found = new Set<string>();
  const values = new ValuesOfChildren(plan);
  const keepsId = (id: string) => id === view.ownId && plan.request.verb !== "fork";
  for await (const run of repeatedRuns(service, view.space, starts, { entersFound: true })) {
    const { id, parent } = run.start;
    if (run.isFound && (!isFlowStep(id) || keepsId(parent))) reused.add(id);
    else if (run.isFound) reused.delete(id);
    if (reused.has(id) || found.has(parent)) found.add(id);
    if (setAside.has(parent)) setAside.add(id);
    if (compensating.has(parent)) compensating.add(id);
    for (const { child } of behindCompensation(run.journal)) compensating.add(child);
    if (reversed.has(parent) || behindCompensation(run.journal).length > 0) reversed.add(id);
    if (run.view === undefined || found.has(id) || compensating.has(id) || run.view.run?.task || isMessage(id))
      continue;
    if (run.isHiding) hiding.push(id);
    if (!setAside.has(id)) values.add(id, run.journal);
    const rows = setAside.has(id) ? report.SetAside : report.Again;
    rows.add(workOfDescendant(run.view, run.journal));
    const { run: stored = {} } = run.view;
    const loop = run.journal.find((entry) => readAs(entry, "loop"))?.op ?? Object.keys(run.view.run?.loops ?? {})[0];
    if (loop !== undefined) rows.add(stepsOfLoops(run.view, stored, loop));
    for await (const step of hiddenSteps(service, run.view.state, run.journal))
      rows.add(workOfDescendant(run.view, [step]));
  }
  const [hidden] = hiding;
  const unchecked = hiding.find((id) => reversed.has(id));
  // The lowest run comes first, because the deletion of its parent would hide it.
  const unknown = [...reused].filter((id) => !isFlowStep(id)).reverse();
  const risks = [...unknown.map((id) => reusedChildRisk(plan, view.space + id)), ...values.risks()];
  if (unchecked !== undefined) risks.push(uncheckedRisk(view.space + unchecked));
  else if (hidden !== undefined) risks.push(unlistedChildrenRisk(view.space + hidden));
  return { reused: [...reused], risks };
}

/** A flow names the runs of its steps after its own ID, so these are found again exactly if the flow keeps that ID. */
function isFlowStep(id: string): boolean {
  return typeOf(id) === "flow.step";
}

/** A restart reads at most this many runs. */
const searchedMax = 1000;

/** Why a restart may skip or repeat the work of a run below the old one. Undefined if the search has found no such run. */
export async function riskOfRestart(service: StateApi, view: RunView): Promise<string | undefined> {
  if (view.status === "completed" || view.codec !== undefined || !mayHaveStarted(view)) return undefined;
  // The run may change during the read.
  const data = await journalOf(service, view).catch(() => undefined);
  if (data === undefined) return undefined;
  const compensating = new Set(behindCompensation(data.journal).map(({ child }) => child));
  const starts = startsIn(view.ownId, data.seed, data.journal).slice(0, searchedMax);
  return findRisk(service, view, { starts, compensating }).catch(ignoring("too_large", "busy", "forbidden"));
}

async function findRisk(
  service: StateApi,
  { state, space, ownId }: RunView,
  { starts, compensating }: { readonly starts: readonly Start[]; readonly compensating: ReadonlySet<unknown> },
): Promise<string | undefined> {
  const reversed = new Set(compensating.size > 0 ? [ownId] : []);
  let count = 0;
  for await (const { start, view, journal, isFound, isHiding } of repeatedRuns(service, space, starts)) {
    const id = space + start.id;
    if (reversed.has(start.parent) || behindCompensation(journal).length > 0) reversed.add(start.id);
    if (isFound && reversed.has(start.id))
      return `${state.ID} has compensated its work, but ${id} has its ID from the code, so it would not run again. Delete that child.`;
    if (view !== undefined && isHiding && reversed.has(start.id))
      return `${uncheckedRisk(id).why} Delete such runs, and then ${id}.`;
    const isOpen = view !== undefined && !hasEnded(view) && !isInterrupted(view);
    if (isOpen && !isFound && !compensating.has(start.id))
      return `${id} is still open below ${state.ID}, so a restart could do its work twice. Cancel it, or wait for its end.`;
    if (++count >= searchedMax) break;
  }
  return undefined;
}
