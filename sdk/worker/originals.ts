/**
 * A `p.defer` before the point of a fork belongs to its original. So a worker pauses a fork whose original has
 * compensated: see runs/rules/fork-holds.ts. Where that is not certain, or not yet, it warns.
 */
import type { StateOut } from "../../protocol/responses.js";
import { statusIn } from "../../runs/format/end.js";
import { isRunData } from "../../runs/format/format.js";
import { holdText, type Hold } from "../../runs/format/forks.js";
import { marks, runOf, type DoneData, type StoredData } from "../../runs/format/run.js";
import { mayRelyOnOthers, type Member } from "../../runs/rules/fork-holds.js";
import { behindCompensation } from "../../runs/rules/rewind/rewind.js";
import type { Client } from "../client.js";
import { announceCompensationsOf, holdOfWorkOf } from "../client/repairs.js";
import { interruptionOf, outcomeOf, thrownBy, type Ready, type Run } from "../interpreter/for-worker.js";
import { decode } from "../values/codec.js";
import { SlctError } from "../values/errors.js";
import type { Runner } from "../workflow/runner.js";
import type { LeaseHandle } from "./lease-handle.js";
import type { Runtime } from "./runtime.js";

/** How far the search goes back from a fork of a fork. */
const originalsMax = 10;
const responseMsMax = 2000;

interface Original {
  readonly state: StateOut;
  readonly data: StoredData | DoneData;
}

/** Makes the checks of one delivery. A run that is no fork has none until it compensates. */
export class FamilyGuard {
  readonly #state: StateOut;
  readonly #lease: LeaseHandle;
  readonly #runtime: Runtime;
  #hasAnnounced = false;
  #hasReadOriginals = false;
  /** The check before a checkpoint also counts for the steps that begin right after it. */
  #isAfterCheckpoint = false;

  constructor(state: StateOut, lease: LeaseHandle, runtime: Runtime) {
    this.#state = state;
    this.#lease = lease;
    this.#runtime = runtime;
  }

  /**
   * Call this before each commit, and before steps begin.
   * @returns undefined if there is nothing to wait for. The promise rejects with `forbidden`, which pauses the run
   */
  before(ready: Ready, runner: Runner): Promise<void> | undefined {
    const { run } = runner;
    const { client } = this.#lease;
    // A step may compensate before the journal shows that, so a fork can be made meanwhile. Each commit tells it.
    const announces = (!this.#hasAnnounced || ready.kind === "store") && hasBegunToCompensate(run);
    if (client === undefined || (!announces && run.data.retried?.forkOf === undefined)) return undefined;
    const member = this.#memberOf(runner);
    const isCovered = ready.kind === "work" && (this.#isAfterCheckpoint || ready.start.length === 0);
    const asks = !isCovered && mayRelyOnOthers(member) && mayDoWork(run, ready);
    this.#isAfterCheckpoint = asks && ready.kind === "store";
    const asking = asks ? this.#ask(client, member) : undefined;
    return announces ? Promise.resolve(asking).then(() => this.#announce(client, member, runner)) : asking;
  }

  async #ask(client: Client, member: Member): Promise<void> {
    const readsOriginals = !this.#hasReadOriginals && member.skipped.size > 0;
    this.#hasReadOriginals ||= readsOriginals;
    pauseFor(await holdOfWorkOf(client, member, readsOriginals, this.#callOptions));
  }

  async #announce(client: Client, member: Member, { run, instance }: Runner): Promise<void> {
    const t = Math.max(run.journal.get(marks.undo)?.t ?? 0, this.#state.UpdatedAt);
    const epochs = [...instance.deferEpochs].filter((epoch) => !member.skipped.has(epoch));
    const isFirst = !this.#hasAnnounced;
    this.#hasAnnounced = true;
    pauseFor(await announceCompensationsOf(client, member, { t, epochs, isFirst }, this.#callOptions));
  }

  get #callOptions() {
    return { codecs: this.#runtime.codecs, signal: this.#lease.signal };
  }

  /** The client adds its namespace to each request. */
  #memberOf({ run, instance }: Runner): Member {
    const skipped = new Set([...instance.deferEpochs].filter((epoch) => isSkipped(run, epoch)));
    const state = this.#state;
    return { state, space: "", ownId: state.ID, data: run.data, skipped, children: run.ending.compensatedChildren };
  }
}

function pauseFor(hold: Hold | undefined): void {
  if (hold) throw new SlctError("forbidden", holdText(hold), { status: 400 });
}

/** A run that only stops its steps, or compensates, does not use the copied work. So a paused fork can be cancelled. */
function mayDoWork(run: Run, ready: Ready): boolean {
  if (thrownBy(run) === undefined && interruptionOf(run) === undefined) return true;
  const steps = ready.kind === "work" ? ready.start.map(({ step }) => step) : [...run.open.due];
  const isCompensating = run.ending.compensationTurn !== undefined;
  if (!isCompensating && steps.some(({ aborted }) => !aborted)) return true;
  // The code may have started a child just before it was interrupted, and the next commit would store that start.
  const ofCompensations = new Set(behindCompensation(run.journal.entries).map(({ op }) => op));
  return [...run.unstored.effects.keys()].some((op) => !ofCompensations.has(op));
}

function isSkipped({ data }: Run, epoch: number): boolean {
  return epoch < (data.defersFrom ?? 0);
}

/** A compensation that asks for no operation has reversed nothing. */
function hasBegunToCompensate({ ending: { compensationTurn }, journal }: Run): boolean {
  if (compensationTurn === undefined) return false;
  return compensationTurn.asked.length > 0 || behindCompensation(journal.entries).length > 0;
}

/** Call this after the final commit. The run does not wait for the reads. */
export function warnOfOriginals(fork: StateOut, { run, instance }: Runner, lease: LeaseHandle, runtime: Runtime): void {
  const id = run.data.retried?.forkOf;
  if (id === undefined || ![...instance.deferEpochs].some((epoch) => isSkipped(run, epoch))) return;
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
