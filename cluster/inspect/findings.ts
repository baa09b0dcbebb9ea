/**
 * What a survey of many records says about each: whether it needs a person, and to which group of waits it belongs.
 */
import { isEnded } from "../../select/states/draft.ts";
import type { Steps } from "../../select/txn.ts";
import type { Chan, State } from "../../select/types.ts";
import type { FindingOut, GroupOut, WaitOut } from "../../protocol/http/inspection.ts";

import { gaveUp } from "../../runs/format/pauses.ts";
import { isOfLimit } from "../../protocol/frozen/limits.ts";
import { waitersOf } from "./channel.ts";
import { deadlockOf, isHidden, reachOf, waitsOf } from "./graph.ts";
import { usualPartners } from "./partners.ts";
import { findingOf, isOutcome, mayHaveFailedCompensation, membersMax, problemIn } from "./problems.ts";
import type { Reader } from "./reader.ts";
import { errorOf, sinceOf } from "./state.ts";
import { groupOf } from "./traffic.ts";

export interface Survey {
  readonly prefix: string;
  readonly nowMs: number;
  /** Shorter waits are normal. */
  readonly olderMs: number;
}

export function* findInState(reader: Reader, state: State, survey: Survey): Steps<FindingOut | undefined> {
  const { id, status, paused } = state;
  const lastError = errorOf(reader, state) ?? paused?.reason;
  const problem = paused || mayHaveFailedCompensation(status, lastError) ? problemIn(reader, state) : undefined;
  const own = problem && findingOf(problem, id);
  if (own) return own;
  if (status === "failed" && isOutcome(reader, state)) return undefined;
  if (status === "failed" || problem || gaveUp(paused?.reason)) {
    const about = { ...(lastError && { Error: lastError }), ...(problem && { Problem: problem.Code }) };
    return {
      Kind: "failed",
      Since: sinceOf(reader, state),
      Members: [id],
      ...about,
      ...(status === "failed" && { Ended: true }),
    };
  }
  if (status !== "waiting") return undefined;
  const deadlock = deadlockOf(reader, yield* reachOf(reader, state, false), id);
  if (deadlock === undefined) return orphanOf(reader, state, survey);
  // Only the first member reports the deadlock, so that it appears once.
  if (deadlock.Members.some((other) => other < id && other.startsWith(survey.prefix))) return undefined;
  return deadlock.Until === undefined || survey.nowMs - deadlock.Since >= survey.olderMs ? deadlock : undefined;
}

export function* isInDeadlock(reader: Reader, state: State): Steps<boolean> {
  return deadlockOf(reader, yield* reachOf(reader, state, false), state.id) !== undefined;
}

/**
 * The finding for a state none of whose cases has a partner, if a select without a timer has waited much longer than
 * similar ones did.
 */
function orphanOf(reader: Reader, state: State, { nowMs, olderMs }: Survey): FindingOut | undefined {
  const waits = reader.waits.get(state) ?? [];
  if (waits.some((wait) => isHidden(wait) || hasPartner(wait))) return undefined;
  const timed = new Set(waits.flatMap(({ Select, At }) => (At === undefined ? [] : Select)));
  for (const { Select, Op, Chan, Since, Routine } of waits) {
    if (Op === "time" || Op === "take" || Chan == null || Since === undefined || Routine || timed.has(Select)) continue;
    const normalMs = Math.max(olderMs, 2 * (reader.similar(Chan, Op)?.longestMs ?? 0));
    if (nowMs - Since >= normalMs) return { Kind: "orphan", Since, Members: [state.id], Chan };
  }
  return undefined;
}

/** A sender at a buffer is left to the finding `full`. A limit serves its queue itself. */
function hasPartner({ Op, Buffer, Partners }: WaitOut): boolean {
  if ((Op === "send" && Buffer) || Op === "take") return true;
  return Partners.some(
    ({ Because, Status = "done" }) => Because === "earlier" || (Because !== "similar" && !isEnded(Status)),
  );
}

/**
 * A buffer of one without waiters does not count as full, because it is a mutex that is held, or a value that is ready.
 */
export function isFull({ buffer, count, closed, sendq }: Chan): boolean {
  return buffer > 0 && count === buffer && !closed && (buffer > 1 || sendq.count > 0);
}

/** The lists of channels that the search index has, with the test for each. */
export const chanLists = {
  full: isFull,
  returned: ({ returnedSinceMs }: Chan) => returnedSinceMs !== undefined,
} as const;
export type ChanList = keyof typeof chanLists;

export function* findInChan(reader: Reader, { id }: Chan, { nowMs, olderMs }: Survey): Steps<FindingOut | undefined> {
  const chan = reader.chan(id);
  if (!chan || !isFull(chan) || isOfLimit(id)) return undefined;
  const { Waiters } = yield* waitersOf(reader, id, { limit: membersMax });
  const Since = Math.floor(chan.last?.send?.atMs ?? Waiters[0]?.Since ?? reader.traffic.chans.sinceMs);
  if (nowMs - Since < olderMs) return undefined;
  return { Kind: "full", Since, Members: Waiters.flatMap(({ Who }) => Who.ID ?? []), Chan: id };
}

/** Counts the waiting cases of the state in their groups. */
export function* addToGroups(reader: Reader, state: State, groups: Map<string, GroupOut>): Steps<void> {
  const States = groupOf(state.id, "state");
  for (const { Op, Chan, Since, Routine, Partners: own } of yield* waitsOf(reader, state)) {
    if (Op === "time" || Op === "take" || Chan == null || Since === undefined || Routine) continue;
    const Chans = groupOf(Chan);
    const key = `${States}\0${Op}\0${Chans}`;
    const known = groups.get(key);
    if (known) {
      groups.set(key, { ...known, Count: known.Count + 1, ...(Since < known.Since && { Since, Oldest: state.id }) });
      continue;
    }
    const { count = 0, waitedMs = 0 } = reader.similar(Chan, Op) ?? {};
    const usual = usualPartners(reader, { chan: Chan, side: Op });
    groups.set(key, {
      States,
      Op,
      Chans,
      Count: 1,
      Oldest: state.id,
      Since,
      Partners: usual.length > 0 ? usual : own,
      ...(count > 0 && { UsualMs: Math.round(waitedMs / count) }),
    });
    if (reader.endsStep()) yield;
  }
}
