/**
 * Warns of a fork whose work may be compensated while it succeeds, or stay uncompensated when it fails. A `p.defer`
 * before the point of a fork belongs to its original, and that run does not know its forks.
 */
import type { StateOut } from "../../protocol/responses.js";
import { statusIn } from "../../runs/format/end.js";
import { isRunData } from "../../runs/format/format.js";
import { runOf, type DoneData, type StoredData } from "../../runs/format/run.js";
import { outcomeOf, type Run } from "../interpreter/for-worker.js";
import { decode } from "../values/codec.js";
import type { LeaseHandle } from "./lease-handle.js";
import type { Runtime } from "./runtime.js";

/** How far the search goes back from a fork of a fork. */
const originalsMax = 10;
const responseMsMax = 2000;

interface Original {
  readonly state: StateOut;
  readonly data: StoredData | DoneData;
}

/** Call this when a run that has skipped a `p.defer` is committed. The run does not wait for the reads. */
export function warnOfOriginals(fork: StateOut, run: Run, lease: LeaseHandle, runtime: Runtime): void {
  const id = run.data.retried?.forkOf;
  if (id === undefined) return;
  const outcome = outcomeOf(run);
  if (outcome !== undefined && "error" in outcome) return runtime.warn(uncompensatedText(fork.ID, id));
  // Nothing awaits this, so a failed read, or a `warn` that throws, would end the worker.
  lookAtOriginals(fork, id, lease, runtime).catch(() => undefined);
}

/** Nothing tells whether a `p.defer` at the point is meant for the step before it or for the step after it. */
function uncompensatedText(fork: string, original: string): string {
  return (
    `run ${fork} has ended with an error, and has not executed the compensations from before the point of its fork. ` +
    `Reverse by hand each of its own steps whose compensation the code has registered that early. ` +
    `Do the same for the copied work, unless ${original} needs it or compensates it`
  );
}

async function lookAtOriginals(fork: StateOut, first: string, lease: LeaseHandle, runtime: Runtime): Promise<void> {
  let id: string | undefined = first;
  let copiedAt = fork.CreatedAt;
  for (let level = 0; id !== undefined && level < originalsMax; level++) {
    const original = await readOriginal(id, copiedAt, lease, runtime);
    if (original === undefined) return;
    const advice = original === "replaced" ? replacedText(fork.ID, id) : adviceFor(fork.ID, original, copiedAt);
    if (advice !== undefined)
      runtime.warn(`run ${fork.ID} has copied work from ${id}, and does not have the compensations for it. ${advice}`);
    if (original === "replaced") return;
    id = runOf(original.data)?.retried?.forkOf;
    copiedAt = original.state.CreatedAt;
  }
}

async function readOriginal(
  id: string,
  copiedAt: number,
  { client }: LeaseHandle,
  { codecs }: Runtime,
): Promise<Original | "replaced" | undefined> {
  const state = await client?.getState(id, { journal: false, timeoutMs: responseMsMax });
  if (state === undefined) return undefined;
  // A run that was created after its fork is not the original. It only has the same ID.
  if (state.CreatedAt > copiedAt) return "replaced";
  const data: unknown = await decode(codecs, state.Data);
  return isRunData(data) ? { state, data } : undefined;
}

function replacedText(fork: string, id: string): string {
  return `A later run has the ID ${id} now, so nobody can tell whether the work is reversed. If it is, reset ${fork} to that work, or do it again by hand`;
}

function adviceFor(fork: string, original: Original, copiedAt: number): string | undefined {
  const { ID } = original.state;
  if (mayHaveCompensated(original, copiedAt))
    return `${ID} has compensated or gone back since. If that has reversed the work, reset ${fork} to that work, or do it again by hand`;
  if ("result" in original.data) return undefined;
  return `${ID} is still open, so its failure or cancellation would reverse the work. If the fork replaces it, terminate ${ID}, which compensates nothing`;
}

function mayHaveCompensated({ state, data }: Original, sinceMs: number): boolean {
  const { keys = 0, at = 0 } = runOf(data)?.retried ?? {};
  // A repair with new keys leaves no trace of earlier compensations, so each one counts.
  if (keys > 0 && at > sinceMs) return true;
  // If the original had compensated before the fork, the user has accepted that with "force".
  if (!("result" in data) || state.UpdatedAt < sinceMs) return false;
  return "error" in data.result && statusIn(data.result) !== "terminated";
}
