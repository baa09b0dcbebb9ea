/**
 * Warns of a fork whose copied work may be compensated while it succeeds, or stays uncompensated when it fails. A
 * `p.defer` before the point of a fork belongs to its original, and that run does not know its forks.
 */
import type { StateOut } from "../../protocol/responses.js";
import { statusIn } from "../../runs/format/end.js";
import { isRunData } from "../../runs/format/format.js";
import { runOf, type DoneData, type StoredData } from "../../runs/format/run.js";
import { outcomeOf, type Run } from "../interpreter/for-worker.js";
import { decode } from "../values/codec.js";
import { ignoring } from "../values/errors.js";
import type { LeaseHandle } from "./lease-handle.js";
import type { Runtime } from "./runtime.js";

/** How far the search goes back from a fork of a fork. */
const originalsMax = 10;
const responseMsMax = 2000;

interface Original {
  readonly state: StateOut;
  readonly data: StoredData | DoneData;
}

/** What has become of an original since its work was copied. */
type Fate = "open" | "compensated" | "completed" | "terminated" | "deleted";

/** Call this when a run that has skipped a `p.defer` is committed. The run does not wait for the reads. */
export function warnOfOriginals(state: StateOut, run: Run, lease: LeaseHandle, runtime: Runtime): void {
  // Nothing awaits this, so a failed read, or a `warn` that throws, would end the worker.
  lookAtOriginals(state, run, lease, runtime).catch(() => undefined);
}

async function lookAtOriginals(state: StateOut, run: Run, lease: LeaseHandle, runtime: Runtime): Promise<void> {
  const outcome = outcomeOf(run);
  const hasFailed = outcome !== undefined && "error" in outcome;
  let id = run.data.retried?.forkOf;
  let copiedAt = state.CreatedAt;
  for (let level = 0; id !== undefined && level < originalsMax; level++) {
    const original = await readOriginal(id, copiedAt, lease, runtime);
    const fate = original === undefined ? "deleted" : fateOf(original, copiedAt);
    const advice = hasFailed ? adviceAfterError(id, fate) : adviceFor(state.ID, id, fate);
    if (advice !== undefined)
      runtime.warn(`run ${state.ID} has copied work from ${id}, and does not have the compensations for it. ${advice}`);
    if (original === undefined) return;
    id = runOf(original.data)?.retried?.forkOf;
    copiedAt = original.state.CreatedAt;
  }
}

async function readOriginal(
  id: string,
  copiedAt: number,
  { client }: LeaseHandle,
  { codecs }: Runtime,
): Promise<Original | undefined> {
  const state = await client?.getState(id, { journal: false, timeoutMs: responseMsMax }).catch(ignoring("not_found"));
  // A run that was created after its fork is not the original. It only has the same ID.
  if (state === undefined || state.CreatedAt > copiedAt) return undefined;
  const data: unknown = await decode(codecs, state.Data);
  return isRunData(data) ? { state, data } : undefined;
}

/** Undefined if the original had compensated before the fork, because the user has then accepted that with "force". */
function fateOf({ state, data }: Original, copiedAt: number): Fate | undefined {
  const { keys = 0, at = 0 } = runOf(data)?.retried ?? {};
  // A repair with new keys leaves no trace of earlier compensations, so each one counts.
  if (keys > 0 && at > copiedAt) return "compensated";
  if (!("result" in data)) return "open";
  const status = statusIn(data.result);
  if (status === "completed" || status === "terminated") return status;
  return state.UpdatedAt < copiedAt ? undefined : "compensated";
}

function adviceFor(fork: string, original: string, fate: Fate | undefined): string | undefined {
  if (fate === "open")
    return `${original} is still open, so its failure or cancellation would reverse the work. If the fork replaces it, terminate ${original}, which compensates nothing`;
  if (fate === "compensated")
    return `${original} has compensated or gone back since. If that has reversed the work, reset ${fork} to that work, or do it again by hand`;
  return undefined;
}

function adviceAfterError(original: string, fate: Fate | undefined): string | undefined {
  if (fate !== "terminated" && fate !== "deleted") return undefined;
  return `The fork has ended with an error, and ${original} was ${fate}. If the work must not stay, reverse it by hand`;
}
