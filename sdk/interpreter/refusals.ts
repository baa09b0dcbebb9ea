/**
 * What follows when the service refuses a commit. Nothing of it is stored then.
 *
 * Most remedies run the code again from what is stored, with one thing changed. Steps that have ended do not run again.
 */
import type { ResultOut } from "../../protocol/answers.js";
import { errorOf } from "../../protocol/format.js";
import type { MakeBody } from "../../protocol/requests.js";
import type { JournalEntry, RunningData, WrittenError } from "../../protocol/run.js";
import { SlctError, writeError } from "../values/errors.js";
import { isStranded } from "./agenda.js";
import type { Commit } from "./commit.js";
import { bytesOf, fullestPart, isAboutValues, tooMany } from "./payload.js";
import { canJoinPortions } from "./portions.js";
import type { Effect, Origin, Run } from "./run.js";
import { isAtMostOnce } from "./open.js";
import { packRetries, unpackRetries } from "../../protocol/failed-steps.js";
import { lostRetry, type DueStep } from "./steps.js";
import { lostEntry } from "../../protocol/attempts.js";

export type Refusal =
  /** It is too large, or the service does not take its content. `isTold`: the code has got such an error already. */
  | { readonly kind: "lasting"; readonly error: SlctError; readonly isTold: boolean }
  /** A select that it withdraws has a result. */
  | { readonly kind: "resolved"; readonly result: ResultOut }
  /** A channel that it makes or closes is closed, or has another buffer. */
  | { readonly kind: "channel"; readonly chan: string; readonly error: WrittenError }
  /** A channel that it makes has the right buffer. The service refuses only because somebody waits there. */
  | { readonly kind: "made"; readonly make: MakeBody }
  /** Found before it is sent: see circles.ts. */
  | { readonly kind: "circle"; readonly effect: Effect; readonly error: WrittenError };

export type Remedy =
  /** `taken`: the select whose result the refusal has brought. */
  | { readonly kind: "rewind"; readonly rewind: Rewind; readonly taken?: string }
  /** Store the end of the run without its input and journal. */
  | { readonly kind: "keepNothing" }
  /** Store all changes in one commit. */
  | { readonly kind: "joinPortions" }
  /** Send it again, and leave this select in the state. The next run drops its result. */
  | { readonly kind: "keepSelect"; readonly result: ResultOut }
  /** Send it again without making or closing this channel. */
  | { readonly kind: "skipMake"; readonly make: MakeBody }
  | { readonly kind: "skipClose"; readonly chan: string }
  | { readonly kind: "pause"; readonly error: SlctError };

/** Restore the run from `origin`, tell its code of `error`, and give it `results`. */
export interface Rewind {
  readonly origin: Omit<Origin, "id" | "process">;
  /** A refusal that no operation is to blame for. It ends the run, or fails the message of an object. */
  readonly error?: WrittenError;
  readonly results: readonly ResultOut[];
}

export function remedyFor(run: Run, commit: Commit, refusal: Refusal): Remedy {
  switch (refusal.kind) {
    case "lasting": {
      const { error, isTold } = refusal;
      if ("run" in commit.data || "ran" in commit.data) return { kind: "keepNothing" };
      if (canJoinPortions(run)) return { kind: "joinPortions" };
      const lighter = isAboutValues(error) && withoutFullest(run, commit);
      if (lighter) return lighter;
      return commit.mustEnd && !isTold ? rewind(run, { error: writeError(error) }) : { kind: "pause", error };
    }
    case "resolved": {
      const { result } = refusal;
      const { results, interrupted } = run.unstored;
      const isNew = !results.some(({ Select }) => Select === result.Select);
      const isNeeded = isNew && (interrupted.has(result.Select) || isStranded(run, result));
      if (!isNeeded) return { kind: "keepSelect", result };
      return { ...rewind(run, { results: [...results, result] }), taken: result.Select };
    }
    case "made":
      return { kind: "skipMake", make: refusal.make };
    case "channel": {
      const isIt = (effect: Effect) => channelOf(effect) === refusal.chan;
      // If the code has not asked for it, somebody else has closed the result channel. The result in `Data` is the valid one.
      return commit.effects.some(isIt) ? blame(run, isIt, refusal.error) : { kind: "skipClose", chan: refusal.chan };
    }
    case "circle":
      return blame(run, (effect) => effect === refusal.effect, refusal.error);
  }
}

/** The code runs again, and the select `op` waits for another value. */
export function withoutValue(run: Run, op: string, error: WrittenError): Rewind {
  return rewind(run, { refused: new Map(run.origin.refused).set(op, error) }).rewind;
}

/** The code gets the error where it has asked for an effect. */
function blame(run: Run, isIt: (effect: Effect) => boolean, error: WrittenError): Remedy {
  // If several effects match, the last one is blamed. If it was another one, the next commit is refused too.
  const [op] = [...run.unstored.effects].findLast(([, effect]) => isIt(effect)) ?? [];
  return rewind(run, op === undefined ? { error } : { refused: new Map(run.origin.refused).set(op, error) });
}

/** A part with fewer values is not why a commit has too many. */
const blamedValuesMin = 1000;

/** If one effect has too many values, or a step that has just ended: an error takes its place. */
function withoutFullest(run: Run, commit: Commit): Remedy | undefined {
  const { effect, op, ...part } = fullestPart(commit);
  if (part.values < blamedValuesMin) return undefined;
  const error = writeError(new SlctError("not_durable", tooMany(part)));
  // A commit may have a copy of a start.
  const isSame = (one: Effect) =>
    one.kind === "spawn" && effect?.kind === "spawn" ? one.spawn.id === effect.spawn.id : one === effect;
  if (effect) return blame(run, isSame, error);
  const entry = op === undefined ? undefined : run.unstored.ended.get(op);
  if (entry === undefined || errorOf(entry)) return undefined;
  const failed = { op: entry.op, is: entry.is, error: { ...error, maybeDone: true as const } };
  return rewind(run, { ended: [...run.unstored.ended.values(), failed] });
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
    mayHaveBegun: undefined,
    occupancy: run.occupancy,
  };
  return { kind: "rewind", rewind: { origin, results: run.unstored.results, ...rest } };
}

/**
 * The stored data with the results of steps since then, so that a finished one does not run again.
 * @param results of two for one step, the later one counts
 */
function withEnded(run: Run, results: readonly JournalEntry[] = [...run.unstored.ended.values()]): RunningData {
  const { data } = run.stored;
  if (run.unstored.ended.size === 0) return data;
  const ended = new Map([...(data.ended ?? []), ...results].map((entry) => [entry.op, entry]));
  // No worker that has the run in memory must continue without them.
  return { ...data, turn: run.turns + 1, ended: [...ended.values()] };
}

/** Why a worker leaves a run with attempts whose end is not stored. */
export interface Loss {
  readonly begun: readonly Pick<DueStep, "step" | "attempt">[];
  readonly why: string;
  /** The last commit was refused for its size or content. Only results that cannot be the cause are kept. */
  readonly isTooMuch: boolean;
}

/** Bytes of a result that is kept although its commit was too large. */
const smallResultMax = 64 * 1024;

/** What a worker stores before it leaves: the results of steps, and the attempts that it has lost. */
export function rescued(run: Run, { begun, why, isTooMuch }: Loss): RunningData {
  const results = [...run.unstored.ended.values()].filter((entry) => !isTooMuch || bytesOf(entry) <= smallResultMax);
  const data = withEnded(run, results);
  const ended = new Map(data.ended?.map((entry) => [entry.op, entry]));
  const retries = unpackRetries(data);
  for (const { step, attempt } of begun) {
    const { op } = step;
    if (ended.has(op)) continue;
    if (isAtMostOnce(step)) ended.set(op, lostEntry(step, why));
    else retries.set(op, lostRetry(run, step, { attempt, why }, retries.get(op)));
  }
  return { ...data, turn: run.turns + 1, ended: [...ended.values()], moreRetries: undefined, ...packRetries(retries) };
}

function channelOf(effect: Effect): string | undefined {
  if (effect.kind === "make") return effect.make.Chan;
  return effect.kind === "close" ? effect.close.Chan : undefined;
}
