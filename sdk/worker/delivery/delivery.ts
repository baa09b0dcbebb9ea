/**
 * Takes a run that was delivered: checks its data, completes a repair, passes its limits, and restores its code. If the
 * code may then continue, an activation executes it (activation.ts).
 */
import { skewOf } from "../../interpreter/for-worker.ts";
import type { StateOut } from "../../../protocol/http/responses.ts";
import { isRunData, workflowOf } from "../../../runs/format/format.ts";
import { inStoredForm } from "../../../runs/stored.ts";
import { prefixOf } from "../../../protocol/names.ts";
import type { StoredData } from "../../../runs/format/run.ts";
import { restoreOf } from "../../client/runs/access.ts";
import { isReadable, read } from "../../values/codecs/coding.ts";
import { SlctError } from "../../values/errors.ts";
import { admission } from "./take-limits.ts";
import { endIfInterrupted, isBreak, misfitAfterBug, misfitOf, reopenedSteps, storedWreck } from "./broken.ts";
import { withDecodedDetails } from "./heartbeats.ts";
import type { LeaseHandle } from "./lease-handle.ts";
import { subjectOf } from "../telemetry/logger.ts";
import { endedAgain, open } from "./opening.ts";
import { openOutbox } from "./publishing.ts";
import { completeRewind } from "../repairs/rewinding.ts";
import type { Runtime } from "../runtime.ts";
import { Activation, settingOf } from "./activation.ts";

/**
 * Executes a run that was delivered to this worker.
 * @throws SlctError `bad_id`, `bug`, `journal_mismatch`, `not_durable` or `unknown_process`, and errors of requests
 */
export async function activate(state: StateOut, lease: LeaseHandle, runtime: Runtime): Promise<void> {
  const skewMs = skewOf({ deliveredMs: state.UpdatedAt, ownMs: runtime.clock.now() });
  const coding = runtime.codingFor(lease);
  const data: unknown = isReadable(coding, state.Data) ? state.Data : await read(coding, state.Data);
  if (!isRunData(data)) throw new SlctError("unknown_process", `state ${state.ID} is not that of a run`);
  // Tokens have rights by ID. `Data` can name any workflow, even one that its writer may not start, so the two must
  // agree.
  if (!state.ID.startsWith(prefixOf(workflowOf(data))))
    throw new SlctError(
      "bad_id",
      `state ${state.ID} names the workflow ${workflowOf(data)}, but its ID is that of another`,
    );
  lease.subject = subjectOf(state.ID, data.version);
  if ("result" in data) return lease.store(await endedAgain(state, data, lease, runtime));
  const stored = inStoredForm(data);
  const readable = runtime.codecs.length > 0 ? await withDecodedDetails(runtime.codecs, state) : state;
  let activation: Activation | void;
  try {
    activation = await prepare(readable, stored, lease, runtime);
  } catch (error) {
    if (!isBreak(error)) throw error;
    const isMisfit = error.code === "journal_mismatch" && stored.gaps !== undefined;
    const misfit = isMisfit ? await misfitOf(error, { state, data: stored, lease, runtime }) : undefined;
    const broken = { id: state.ID, error, setting: settingOf(state, runtime), followed: misfit?.followed };
    if (await endIfInterrupted(broken, await storedWreck(state, stored, lease, runtime), lease, runtime)) return;
    if (misfit) lease.unsaved = { rescue: misfit.rescue };
    throw misfit?.error ?? error;
  }
  await activation?.run(skewMs);
}

/**
 * Completes a repair that has sent the run back (a rewind).
 * @throws the refusal of that repair, unless a cancellation or a timeout ends the run
 */
async function rewind(state: StateOut, data: StoredData, lease: LeaseHandle, runtime: Runtime): Promise<void> {
  const misfit = data.threw && (await misfitAfterBug({ state, data, lease, runtime }));
  if (misfit) throw misfit;
  const outcome = await completeRewind(state, data, lease, runtime);
  if (!("refusal" in outcome)) return lease.store(outcome);
  const { refusal: error, mayOwe } = outcome;
  const wreck = await storedWreck(state, data, lease, runtime);
  const broken = { id: state.ID, error, setting: settingOf(state, runtime) };
  if (!(await endIfInterrupted(broken, wreck && { ...wreck, mayOwe }, lease, runtime))) throw error;
}

/**
 * Restores the run and its code. Undefined if the run is committed before its code gets anything new, as when it waits
 * for a limit.
 */
async function prepare(
  state: StateOut,
  data: StoredData,
  lease: LeaseHandle,
  runtime: Runtime,
): Promise<Activation | void> {
  if (data.gaps) return rewind(state, data, lease, runtime);
  const reopened = data.threw && (await reopenedSteps({ state, data, lease, runtime }));
  if (reopened) return lease.store(reopened);
  const admitted = await admission(state, data, lease, runtime);
  if (admitted === undefined) return;
  const life = `${restoreOf(lease.client)} ${state.CreatedAt} ${admitted.data.seed}`;
  const hasPublished = (admitted.data.streams ?? admitted.data.publishing) !== undefined;
  const outbox = hasPublished ? await openOutbox(state.ID, admitted.data, lease) : undefined;
  const runner = runtime.take(state.ID, life, data.turn) ?? (await open(admitted.state, admitted.data, lease, runtime));
  runtime.shareValues(lease, runner);
  // A run without a version has got one now.
  if (data.version === "") lease.subject = subjectOf(state.ID, runner.run.origin.workflow.version);
  return new Activation(admitted, { outbox, life }, runner, lease, runtime);
}
