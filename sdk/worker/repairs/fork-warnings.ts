/**
 * Warns the owner of a fork that a compensation may have reversed the work that the fork has copied. A run is paused
 * only if that is certain, so these cases get a warning.
 */
import type { StateOut } from "../../../protocol/http/responses.ts";
import { statusIn } from "../../../runs/format/end.ts";
import { isRunData } from "../../../runs/format/format.ts";
import { runOf, type DoneData, type StoredData } from "../../../runs/format/run.ts";
import { outcomeOf } from "../../interpreter/for-worker.ts";
import { decode } from "../../values/codecs/codec.ts";
import type { Runner } from "../../workflow/replay/runner.ts";
import type { LeaseHandle } from "../delivery/lease-handle.ts";
import { hasBegunToCompensate, isSkipped } from "./originals.ts";
import type { Runtime } from "../runtime.ts";

/** How far the search goes back from a fork of a fork. */
const originalsMax = 10;
const responseMsMax = 2000;

interface Original {
  readonly state: StateOut;
  readonly data: StoredData | DoneData;
}

interface Ids {
  readonly fork: string;
  readonly original: string;
}

/** Call this after the final commit. The run does not wait for the reads. */
export function warnOfOriginals(fork: StateOut, { run, instance }: Runner, lease: LeaseHandle, runtime: Runtime): void {
  const id = run.data.retried?.forkOf;
  if (id === undefined || run.data.defersFrom === undefined || instance.deferEpochs.size === 0) return;
  const hasSkipped = [...instance.deferEpochs].some((epoch) => isSkipped(run, epoch));
  const outcome = outcomeOf(run);
  const hasError = outcome !== undefined && "error" in outcome;
  if (hasSkipped && hasError) return runtime.warn(uncompensatedText(fork.ID, id));
  const ofLateDefer = hasError && hasBegunToCompensate(run) ? ownReversalWarning : lateDeferWarning;
  // Nothing awaits this, so a failed read, or a `warn` that throws, would end the worker.
  lookAtOriginals(fork, id, hasSkipped ? earlyDeferWarning : ofLateDefer, { lease, runtime }).catch(() => undefined);
}

/** Nothing tells whether a `p.defer` at the point is meant for the step before it or for the step after it. */
function uncompensatedText(fork: string, original: string): string {
  return (
    `run ${fork} has ended with an error, and has not executed the compensations from before the point of its fork. ` +
    `Reverse by hand each of its own steps whose compensation the code has registered that early. ` +
    `Do the same for the copied work, unless ${original} needs it or compensates it`
  );
}

/** What a worker says of one original of a fork. `copiedAt` is the time at which that run was forked. */
type Warning = (ids: Ids, original: Original | "replaced", copiedAt: number) => string | undefined;

async function lookAtOriginals(
  fork: StateOut,
  first: string,
  warningOf: Warning,
  { lease, runtime }: { readonly lease: LeaseHandle; readonly runtime: Runtime },
): Promise<void> {
  let id: string | undefined = first;
  let copiedAt = fork.CreatedAt;
  for (let level = 0; id !== undefined && level < originalsMax; level++) {
    const original = await readOriginal(id, copiedAt, lease, runtime);
    if (original === undefined) return;
    const warning = warningOf({ fork: fork.ID, original: id }, original, copiedAt);
    if (warning !== undefined) runtime.warn(warning);
    if (original === "replaced") return;
    id = runOf(original.data)?.retried?.forkOf;
    copiedAt = original.state.CreatedAt;
  }
}

const earlyDeferWarning: Warning = (ids, original, copiedAt) => {
  const advice =
    original === "replaced" ? replacedText(ids.fork, ids.original) : adviceFor(ids.fork, original, copiedAt);
  return (
    advice &&
    `run ${ids.fork} has copied work from ${ids.original}, and does not have the compensations for it. ${advice}`
  );
};

/**
 * A `p.defer` after the point may be meant for a copied step, as in `charge; book; defer(refund)` with the point `book`.
 * Nothing tells that from `validate; charge; defer(refund)`, which is right. So no run is paused, and a worker warns only
 * once one of the two runs has compensated.
 */
const lateDeferWarning: Warning = (ids, original, copiedAt) => {
  if (original === "replaced" || !mayHaveCompensated(original, copiedAt)) return undefined;
  return `run ${ids.fork} has copied work from ${ids.original}, and ${reversedText(ids.fork, ids.original)}`;
};

const ownReversalWarning: Warning = (ids, original, copiedAt) => {
  if (original === "replaced") return undefined;
  const { data } = original;
  const hasGivenUp = "result" in data && "error" in data.result && !mayHaveCompensated(original, copiedAt);
  if (hasGivenUp) return undefined;
  return (
    `run ${ids.fork} has executed compensations that the code has registered after the point of its fork. ` +
    `If one of them reverses work that it has copied, check ${ids.original}, which relies on that work and has the same compensation`
  );
};

async function readOriginal(
  id: string,
  copiedAt: number,
  { client }: LeaseHandle,
  { codecs }: Runtime,
): Promise<Original | "replaced" | undefined> {
  const state = await client.getState(id, { journal: false, timeoutMs: responseMsMax });
  if (state === undefined) return undefined;
  // A run that was created after its fork is not the original. It only has the same ID.
  if (state.CreatedAt > copiedAt) return "replaced";
  const data: unknown = await decode(codecs, state.Data);
  return isRunData(data) ? { state, data } : undefined;
}

function replacedText(fork: string, id: string): string {
  return `A later run has the ID ${id} now, so nobody can tell whether the work is reversed. If it is, reset ${fork} to that work, or do it again by hand`;
}

function reversedText(fork: string, id: string): string {
  return `${id} has compensated or gone back since. If that has reversed the work, reset ${fork} to that work, or do it again by hand`;
}

function adviceFor(fork: string, original: Original, copiedAt: number): string | undefined {
  const { ID } = original.state;
  if (mayHaveCompensated(original, copiedAt)) return reversedText(fork, ID);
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
