/**
 * Finds out whether a repair of a caller has replaced a run. The caller has then started the same work again, with other keys.
 * A caller that has compensated no longer wants the work at all.
 * A chat that has continued replaces the forks of its old turn in the same way, and the work that this turn has called.
 */
import type { Rewind } from "../../rules/rewind/rewind.ts";
import type { Risk } from "../../rules/rewind/risks.ts";
import { withFailedIterations } from "../../rules/rewind/values.ts";
import { marks, type JournalEntry } from "../../format/run.ts";
import type { RunView } from "../../views/summary.ts";
import type { StateApi } from "../service.ts";
import { journalPages, loadRun, ignoring } from "../states.ts";
import { laterTurnOf } from "./later-turns.ts";

/** How far the search goes up from a run. */
const callersMax = 10;

/** Finishing a compensation repeats no work, so it has no such risk. */
export async function risksOfReplaced(service: StateApi, { view, way }: Rewind): Promise<Risk[]> {
  if (way === "compensate") return [];
  const original = await originalOf(service, view);
  if (original && (await laterTurnOf(service, original))) return [oldTurnRisk(view, original)];
  let child = view;
  for (let level = 0; level < callersMax; level++) {
    const parent = await parentOf(service, child);
    if (parent === undefined) break;
    if (await hasDropped(service, parent, child)) return [replacedRisk(view, parent)];
    if (await hasCompensatedSince(service, parent, child)) return [compensatedCallerRisk(view, parent)];
    // A turn that has completed may have started a workflow that is meant to outlive it.
    const isPartOfParent = child.run?.task === true || parent.status !== "completed";
    if (isPartOfParent && (await laterTurnOf(service, parent))) return [oldTurnRisk(view, parent)];
    child = parent;
  }
  return [];
}

/** The run from which this one was forked, if that may be a turn of a chat. A fork has the labels of its original. */
async function originalOf(service: StateApi, { run, space, state }: RunView): Promise<RunView | undefined> {
  const id = run?.retried?.forkOf;
  if (id === undefined || state.Labels?.["turn"] === undefined) return undefined;
  return loadRun(service, space + id).catch(ignoring("not_found", "forbidden"));
}

/** A run that was created after the child is not its parent. It only has the same ID. */
async function parentOf(service: StateApi, { run, space, state }: RunView): Promise<RunView | undefined> {
  if (run?.parent === undefined) return undefined;
  const parent = await loadRun(service, space + run.parent).catch(ignoring("not_found", "forbidden"));
  return parent && parent.state.CreatedAt <= state.CreatedAt ? parent : undefined;
}

async function hasDropped(service: StateApi, { run, state }: RunView, child: RunView): Promise<boolean> {
  if (run?.retried === undefined || run.keep === "result" || run.retried.at < child.state.CreatedAt) return false;
  const hasStart = (entries: readonly JournalEntry[]) =>
    withFailedIterations(entries).some((entry) => entry.child === child.ownId);
  if (hasStart(run.journal ?? [])) return false;
  for await (const entries of journalPages(service, state)) if (hasStart(entries)) return false;
  return true;
}

/** A child that a compensation has started is part of that compensation. */
async function hasCompensatedSince(service: StateApi, { done, state }: RunView, child: RunView): Promise<boolean> {
  if (!done?.run?.undone) return false;
  const isMark = ({ op, child: id }: JournalEntry) => op === marks.undo || id === child.ownId;
  const lastIn = (entries: readonly JournalEntry[]) => entries.findLast(isMark);
  let last = lastIn(done.run.journal ?? []);
  for await (const entries of journalPages(service, state)) last = lastIn(entries) ?? last;
  return last?.child === undefined;
}

function compensatedCallerRisk({ state }: RunView, caller: RunView): Risk {
  const { ID } = caller.state;
  return {
    kind: "replaced",
    why: `${state.ID} works for ${ID}, which has ended and has compensated its work. So it could ship what ${ID} has refunded.`,
    advice: `Repair ${ID} instead.`,
  };
}

function oldTurnRisk({ state }: RunView, turn: RunView): Risk {
  return {
    kind: "replaced",
    why: `${state.ID} does work of ${turn.state.ID}, and that chat has continued, so a later turn may have done the same.`,
    advice: "Look at the later turns of the chat.",
  };
}

function replacedRisk({ state }: RunView, caller: RunView): Risk {
  const { ID } = caller.state;
  return {
    kind: "replaced",
    why: `A repair of ${ID} has dropped the call that led to ${state.ID}, so another run may do the same work.`,
    advice: `Look at the timeline of ${ID}, and repair the run that it has started since.`,
  };
}
