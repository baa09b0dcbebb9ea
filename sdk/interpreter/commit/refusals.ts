/**
 * What follows when the service refuses a commit. Nothing of it is stored then.
 *
 * Most remedies execute the code again from what is stored, with one thing changed. Steps that have ended do not run
 * again.
 */
import type { ResultOut } from "../../../protocol/http/responses.ts";
import { fingerprint } from "../../../protocol/frozen/fingerprint.ts";
import { isOperation } from "../../../runs/format/format.ts";
import type { MakeBody } from "../../../protocol/http/requests.ts";
import type { JournalEntry, RunningData, WrittenError } from "../../../runs/format/run.ts";
import { SlctError, writeError, isLasting, isSlctError } from "../../values/errors.ts";
import { isStranded } from "../replay/agenda.ts";
import type { Commit, Outgoing } from "./commit.ts";
import { Journal } from "../replay/journal.ts";
import { bytesOf, fullestPart, isAboutValues, tooMany, type Sent } from "./payload.ts";
import { canJoinPartialCommits } from "./parts.ts";
import { plainRequestOf, type NamedStart, type Request } from "./request.ts";
import { isBuiltIn, type Origin } from "../origin.ts";
import type { Effect } from "./unstored.ts";
import { keptValuesOf, type Run } from "../run.ts";
import { moveOf } from "../replay/since.ts";
import { isAtMostOnce } from "../open.ts";
import { packRetries, unpackRetries } from "../../../runs/format/failed-steps.ts";
import { lostRetry, type DueStep } from "../steps/steps.ts";
import { attemptsMade, lostEntry } from "../../../runs/format/attempts.ts";

export type Refusal =
  /**
   * The commit is too large, or the service does not accept its content. `largest` is the operation that causes its
   * size.
   */
  | { readonly kind: "lasting"; readonly error: SlctError }
  /** A select that the commit withdraws has a result. */
  | { readonly kind: "resolved"; readonly result: ResultOut }
  /** A channel that the commit makes or closes is closed already. */
  | { readonly kind: "channel"; readonly chan: string; readonly error: WrittenError }
  /**
   * A channel that the commit makes exists already. `buffer` is the buffer of that channel, which the worker looks up.
   */
  | { readonly kind: "exists"; readonly make: MakeBody; readonly error: WrittenError; readonly buffer?: unknown }
  /** A state that the commit starts exists. `conflicts` has the starts with another input, which the worker looks up. */
  | {
      readonly kind: "started";
      readonly conflicts: readonly { readonly effect: NamedStart; readonly error: WrittenError }[];
    }
  /** A call to an object would wait for its own caller. The worker finds this before it sends the commit. */
  | { readonly kind: "deadlock"; readonly effect: Effect; readonly error: WrittenError };

export type Remedy =
  /** Execute the code again. `taken` is the select whose result has come with the refusal. */
  | { readonly kind: "rewind"; readonly rewind: Rewind; readonly taken?: string }
  /** Store the end of the run without its input and journal. */
  | { readonly kind: "keepNothing" }
  /** Store all changes in one commit. */
  | { readonly kind: "joinPartialCommits" }
  /** Send this commit, which leaves the select in the state. The next delivery drops its result. */
  | { readonly kind: "keepSelect"; readonly result: ResultOut; readonly commit: Commit }
  /** Send this commit, which does not make or close the channel. */
  | { readonly kind: "resend"; readonly commit: Commit }
  | { readonly kind: "pause"; readonly error: SlctError };

/** Restore the run from `origin`, tell its code of `error`, and give it `results`. */
export interface Rewind {
  readonly origin: Omit<Origin, "id" | "workflow">;
  /** A refusal that no operation is to blame for. It ends the run, or fails the message of an object. */
  readonly error?: WrittenError;
  readonly results: readonly ResultOut[];
}

/** The refusal that an error of the commit's request stands for. Undefined for all other errors. */
export function refusalIn(error: unknown, sent: Sent): Refusal | undefined {
  const { request } = sent.commit;
  if (isLasting(error)) return { kind: "lasting", error };
  if (isSlctError(error, "already_resolved")) return { kind: "resolved", result: error.details["Result"] as ResultOut };
  if (!isSlctError(error, "closed", "exists")) return undefined;
  if (request.body.Strict && error.details["ID"] !== undefined) return { kind: "started", conflicts: [] };
  const written = { message: error.message, code: error.code };
  const chan = error.details["Chan"] as string;
  const make = error.code === "exists" && request.body.Make?.find(({ Chan }) => Chan === chan);
  return make ? { kind: "exists", make, error: written } : { kind: "channel", chan, error: written };
}

/**
 * Recognizes a refusal that may pass or may repeat for ever: by a proxy, by a firewall, or for the rights of the token.
 * Undefined for the errors with which the service says that it is busy.
 */
export function doubtfulRefusal(error: unknown): SlctError | undefined {
  if (!isSlctError(error, "bad_answer", "forbidden", "unreachable") || error.status === 429 || error.status === 503)
    return undefined;
  const { code, status, details } = error;
  const who =
    code === "bad_answer" ? `a proxy in front of the service has refused a commit with ${status}.` : undefined;
  const message = who ?? `a commit was not stored: ${error.message.replace(/\.?$/, ".")}`;
  return new SlctError(code, message, { ...(status !== undefined && { status }), details, cause: error });
}

/** A fingerprint that is the same for two commits of a run if its code has got no further between them. */
export function progressFingerprint(run: Run): string {
  return fingerprint(
    [run.journal.entries.length, ...Array.from(run.loops?.frames.values() ?? [], ({ n }) => n)].join(),
  );
}

export function remedyFor(run: Run, commit: Commit, refusal: Refusal): Remedy {
  const { body } = commit.request;
  switch (refusal.kind) {
    case "lasting": {
      const { error } = refusal;
      if ("run" in commit.data || "ran" in commit.data) return { kind: "keepNothing" };
      if (canJoinPartialCommits(run)) return { kind: "joinPartialCommits" };
      // Work that is done must never count as failed, only because its result is too large.
      const hasLargeResult = [...run.unstored.ended.values()].some((entry) => bytesOf(entry) > smallResultMax);
      if (run.origin.workflow.task || (commit.mustEnd && hasLargeResult)) return { kind: "pause", error };
      const lighter = isAboutValues(error) && withoutFullest(run, commit);
      if (lighter) return lighter;
      return commit.mustEnd && !run.commits.refusals.isTold
        ? rewind(run, { error: writeError(error) })
        : { kind: "pause", error };
    }
    case "resolved": {
      const { result } = refusal;
      const { results, withdrawn } = run.unstored;
      const isNew = !results.some(({ Select }) => Select === result.Select);
      const isNeeded =
        isNew && (withdrawn?.interrupted.has(result.Select) || run.open.has(result.Select) || isStranded(run, result));
      if (isNeeded) return { ...rewind(run, { results: [...results, result] }), taken: result.Select };
      const Cancel = (body.Cancel ?? []).filter((select) => select !== result.Select);
      return { kind: "keepSelect", result, commit: changed(commit, { Cancel }) };
    }
    case "exists": {
      const { make, buffer, error } = refusal;
      if (buffer !== make.Buffer) return blame(run, (effect) => channelOf(effect) === make.Chan, error);
      // The channel is right as it is. The service refuses only because somebody waits there.
      const Make = (body.Make ?? []).filter((one) => one !== make);
      return { kind: "resend", commit: changed(commit, { Make }) };
    }
    case "channel": {
      const isIt = (effect: Effect) => channelOf(effect) === refusal.chan;
      if (commit.effects.some(isIt)) return blame(run, isIt, refusal.error);
      // The code has not asked for this close, so somebody else has closed the run's result channel. The result in
      // `Data` is the valid one.
      const Close = (body.Close ?? []).filter((one) => typeof one === "string" || one.Chan !== refusal.chan);
      return { kind: "resend", commit: changed(commit, { Close }) };
    }
    case "started": {
      const errors = new Map(refusal.conflicts.map(({ effect, error }) => [effect.spawn.data.seed, error]));
      if (errors.size === 0) return { kind: "resend", commit: changed(commit, { Strict: undefined }) };
      // A commit may hold a copy of a start, and two starts may have one ID. So they are told by their seeds.
      const refused = new Map(run.origin.refused);
      for (const [op, effect] of run.unstored.outside?.effects ?? []) {
        const error = effect.kind === "spawn" && errors.get(effect.spawn.data.seed);
        if (error) refused.set(op, error);
      }
      return rewind(run, { refused });
    }
    case "deadlock":
      return blame(run, (effect) => effect === refusal.effect, refusal.error);
  }
}

function changed(commit: Commit, members: Request["body"]): Commit {
  const { body, covered } = commit.request;
  return { ...commit, request: { body: { ...body, ...members }, covered } };
}

/** Lets the code execute again, so that the select `op` refuses its value and waits for another one. */
export function withoutValue(run: Run, op: string, error: WrittenError): Rewind {
  return rewind(run, { refused: new Map(run.origin.refused).set(op, error) }).rewind;
}

/** Lets the code execute again, and get the same results. */
export function unchanged(run: Run): Rewind {
  return rewind(run, {}).rewind;
}

/** Lets the code execute again, and get the error at the effect that has caused it. */
function blame(run: Run, isIt: (effect: Effect) => boolean, error: WrittenError): Remedy {
  // If several effects match, the last one is blamed. If it was another one, the next commit is refused too.
  const [op] = [...(run.unstored.outside?.effects ?? [])].findLast(([, effect]) => isIt(effect)) ?? [];
  return rewind(run, op === undefined ? { error } : { refused: new Map(run.origin.refused).set(op, error) });
}

/** A part with fewer values than this is not the reason why a commit has too many. */
const blamedValuesMin = 1000;

/** If one effect has too many values, an error replaces it. */
function withoutFullest(run: Run, commit: Commit): Remedy | undefined {
  const { effect, ...part } = fullestPart(commit);
  if (part.values < blamedValuesMin) return undefined;
  const error = writeError(new SlctError("not_durable", tooMany(part)));
  // A commit may hold a copy of a start, so starts are compared by their IDs.
  const isSame = (one: Effect) =>
    one.kind === "spawn" && effect?.kind === "spawn" ? one.spawn.id === effect.spawn.id : one === effect;
  return effect && blame(run, isSame, error);
}

interface Difference extends Partial<Omit<Rewind, "origin">>, Pick<Origin, "refused"> {
  readonly ended?: readonly JournalEntry[];
}

function rewind(
  run: Run,
  { refused = run.origin.refused ?? new Map(), ended, ...rest }: Difference,
): Extract<Remedy, { kind: "rewind" }> {
  const origin = {
    ...run.stored,
    data: withEnded(run, ended),
    refused,
    migrating: undefined,
    move: moveOf(run),
    mayHaveBegun: undefined,
    uncalled: run.notes.uncalled,
    selectCount: run.selects.selectCount,
    unnamed: run.selects.unnamed,
    skewMs: run.worker.skewMs,
    refusals: { ...run.commits.refusals, isTold: run.commits.refusals.isTold || rest.error !== undefined },
  };
  return { kind: "rewind", rewind: { origin, results: run.unstored.results, ...rest } };
}

/**
 * The stored data with the results of steps since then, so that a finished one does not run again.
 * @param results if a step has two results, the later one counts
 */
export function withEnded(run: Run, results: readonly JournalEntry[] = [...run.unstored.ended.values()]): RunningData {
  const { data } = run.stored;
  if (run.unstored.ended.size === 0) return data;
  const latest = new Map(results.map((entry) => [entry.op, entry]));
  // The list has the order of the ends, so a result does not take the place of the announcement that it replaces.
  const earlier = (data.ended ?? []).filter(({ op }) => !latest.has(op));
  // The higher `turn` makes a worker that has the run in memory replay it, so that it gets these results.
  return { ...data, turn: run.commits.turns + 1, ended: [...earlier, ...latest.values()] };
}

/** Why a worker leaves a run with attempts whose end is not stored. */
export interface Loss {
  readonly begun: readonly Pick<DueStep, "step" | "attempt">[];
  readonly why: string;
  readonly outgoing: Outgoing;
  /** Fingerprints of the functions of steps, by which corrected code is told from the code that has broken. */
  readonly sources: NonNullable<RunningData["sources"]>;
}

/** After a commit that was too large, the worker saves only the results with at most this many bytes. */
const smallResultMax = 64 * 1024;

/** What a worker stores before it leaves: the results of steps, and the attempts that it has lost. */
export function rescueOf(run: Run, loss: Loss): Request {
  const data = rescuedData(run, loss);
  // Published values may be why the last commit was too much.
  if (run.commits.refusals.isTooMuch) return plainRequestOf(new Map(), data);
  const { published, streams, lastAttempt = 0, publishing } = loss.outgoing;
  return plainRequestOf(published, streams ? { ...data, streams, lastAttempt, publishing } : data);
}

/** Whether the code has met a bug after an operation, which a `catch` or a `finally` may have asked for. */
export function hasThrownBug(run: Run): boolean {
  const { phase, origin, stored, unstored } = run;
  const { given } = run.code;
  // A run that was started by its name stays free for the next version, as long as it has done nothing.
  const isUntouched = origin.isPinned && stored.data === origin.data && unstored.ended.size === 0;
  if (phase.is !== "broken" || phase.error.code !== "bug" || isUntouched || moveOf(run)) return false;
  return given !== undefined && isOperation(given.op) && !isBuiltIn(origin.workflow);
}

/**
 * The stored data, and the entries that the code has got since then (`added`). A replay of those entries makes the
 * unstored effects again.
 */
export function withGiven(run: Run, stored: RunningData): { data: RunningData; added: readonly JournalEntry[] } {
  const known = new Journal(stored.journal, false);
  const loops = new Map(Object.entries(stored.loops ?? {}));
  const given = run.unstored.given.filter(({ op }) => !known.get(op) && !known.isPast(op, loops));
  const added = given.map((entry) => run.journal.get(entry.op) ?? entry);
  const ops = new Set(added.map(({ op }) => op));
  const retries = new Map([...unpackRetries(stored)].filter(([op]) => !ops.has(op)));
  const { begun = [], ended = [] } = stored;
  const data = {
    ...stored,
    moreRetries: undefined,
    ...packRetries(retries),
    begun: begun.filter(({ op }) => !ops.has(op)),
    ended: ended.filter(({ op }) => !ops.has(op)),
    received: keptValuesOf(run),
  };
  return { data, added };
}

export function rescuedData(run: Run, { begun, why, sources }: Loss): RunningData {
  const { isTooMuch } = run.commits.refusals;
  const results = [...run.unstored.ended.values()].filter((entry) => !isTooMuch || bytesOf(entry) <= smallResultMax);
  const data = withEnded(run, results);
  const ended = new Map(data.ended?.map((entry) => [entry.op, entry]));
  const retries = unpackRetries(data);
  for (const { step, attempt } of begun) {
    const { op } = step;
    if (ended.has(op)) continue;
    const failed = run.phase.is === "broken" ? run.attempts?.retries.get(op) : undefined;
    if (isAtMostOnce(step)) ended.set(op, lostEntry(step, why));
    else if (failed && attemptsMade(failed) === attempt && !failed.isExhausted) retries.set(op, failed);
    else retries.set(op, lostRetry(run, step, { attempt, why }, retries.get(op)));
  }
  // The sources of an earlier pause stay, because this code may be only a first try of a correction.
  const known = { ...sources, ...data.sources };
  const threw = hasThrownBug(run) && {
    threw: true as const,
    sources: Object.keys(known).length > 0 ? known : undefined,
  };
  return {
    ...data,
    followed: undefined,
    ...threw,
    turn: run.commits.turns + 1,
    ended: [...ended.values()],
    moreRetries: undefined,
    ...packRetries(retries),
  };
}

function channelOf(effect: Effect): string | undefined {
  if (effect.kind === "make") return effect.make.Chan;
  return effect.kind === "close" ? effect.close.Chan : undefined;
}
