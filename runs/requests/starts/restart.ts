/**
 * Frees the ID of a run that has ended: for a new run in the same entry, or for one that a worker starts later.
 */
import { owedText } from "../../../protocol/frozen/names.ts";
import { ownChannels } from "../../../protocol/names.ts";
import { pageMax } from "../../../protocol/http/paths.ts";
import type { PutBody } from "../../../protocol/http/requests.ts";
import { cutShortText, possibleDebtRisk } from "../../rules/rewind/risks.ts";
import { marks } from "../../format/run.ts";
import { isOwing, type RunView } from "../../views/summary.ts";
import { writeChange } from "../change.ts";
import { debtorBelow, hiddenDebtorBelow, mayHaveStarted } from "../rewind/children/descendants.ts";
import { riskOfRestart } from "../rewind/children/reused.ts";
import type { StateApi } from "../service.ts";
import { create, hasEnded, journalPages, lockEnded, loadRun, ignoring, withRun } from "../states.ts";

/**
 * Creates a run, even in place of one that has ended.
 *
 * @returns false if the ID is in use
 * @throws `owed`
 */
export async function restart(
  service: StateApi,
  id: string,
  body: PutBody,
  requestId: string | undefined,
): Promise<boolean> {
  const old = await loadRun(service, id).catch(ignoring("not_found"));
  if (old === undefined || !hasEnded(old)) return create(service, id, body, requestId);
  return create(service, id, { ...body, ...(await replacing(service, old)) }, requestId);
}

/**
 * Refuses a restart that would repeat or skip work. A restart has no `force`, and cancels nothing.
 * @throws `owed`
 */
async function checkRisks(service: StateApi, view: RunView): Promise<void> {
  const { ID } = view.state;
  // The read fails only if somebody else has changed the run meanwhile.
  const isCutShort = await wasCutShort(service, view).catch(ignoring("version_mismatch", "not_found"));
  const risk = isCutShort ? cutShortText(ID) : await riskOfRestart(service, view);
  if (risk !== undefined) throw service.error("owed", `${risk} To start it again all the same, delete ${ID} first.`);
}

/** Whether the run was terminated during its compensations. Their mark is among the last entries. */
async function wasCutShort(service: StateApi, { state, status, run }: RunView): Promise<boolean> {
  if (status !== "terminated" || run === undefined) return false;
  const entries = [...(run.journal ?? [])];
  const from = Math.max(0, (state.JournalLength ?? 0) - pageMax);
  for await (const page of journalPages(service, state, from)) entries.push(...page);
  return entries.some(({ op }) => op === marks.undo);
}

/**
 * Refuses a restart if a run below this one has a failed compensation. The search is made only for a run that has ended
 * with an error and may have children.
 *
 * @throws `owed`
 */
async function checkDebtsBelow(service: StateApi, view: RunView): Promise<void> {
  const { state, status } = view;
  if (status === "completed" || !mayHaveStarted(view)) return;
  const debtor = await debtorBelow(service, view);
  if (debtor !== undefined) {
    const why = `A restart of ${state.ID} would repeat the work of ${debtor}, whose compensation has failed.`;
    throw service.error("owed", `${why} Retry ${debtor} first, or reverse its work by hand and delete it.`);
  }
  const hidden = await hiddenDebtorBelow(service, view);
  if (hidden === undefined) return;
  const { why, advice } = possibleDebtRisk(view, hidden);
  throw service.error("owed", `${why} ${advice}`);
}

/**
 * The fields with which a PUT replaces this ended run.
 *
 * @throws `owed`
 */
export async function replacing(service: StateApi, view: RunView): Promise<PutBody> {
  const { state, done } = view;
  // The engine refuses by the label too, but a stored run may lack the label.
  if (isOwing(view)) throw service.error("owed", `${owedText(state.ID)}.`);
  await checkDebtsBelow(service, view);
  await checkRisks(service, view);
  // In rare cases a lease, a pause or a last result keeps the state open. Only then a restart takes a second entry.
  if (state.Status !== "done" && state.Status !== "failed") {
    // A codec may hide whether the run has failed. It then counts as failed, so that the new run inherits its signals
    // and none is lost.
    const end = { Force: true, Failed: done === undefined || done.failed };
    await writeChange(service, state, end, { ifVersion: state.Version }).catch(
      ignoring("version_mismatch", "not_found"),
    );
  }
  // A stored run may not own its channels, so the PUT names them.
  return { IfEnded: "replace", Reopen: ownChannels(state.ID) };
}

/** Deletes a run that has ended, if it meets the condition. */
export async function forget(service: StateApi, id: string, isOver: (view: RunView) => boolean): Promise<void> {
  const remove = async (view: RunView) => {
    if (!isOver(view)) return;
    // A DELETE cannot name a life, so the lease protects a new run with this ID. Only the channels that the run owns
    // are deleted with it.
    const { Lock, Life } = await lockEnded(service, view.state);
    if (Life === undefined) await service.patchState(id, { Lock, Hold: true, Own: ownChannels(id) });
    await service.deleteState(id, { lock: Lock });
  };
  await withRun(service, id, remove).catch(ignoring("not_found"));
}
