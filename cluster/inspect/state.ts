/**
 * Inspects one state: why it does not continue, and what has happened to it.
 */
import { present } from "../../protocol/frozen/present.ts";
import { dataOf } from "../../select/states/data.ts";
import type { Change } from "../../select/states/history.ts";
import { keys } from "../../select/keys.ts";
import type { Steps } from "../../select/txn.ts";
import type { State, Waiter } from "../../select/types.ts";
import type { ChangeKind, ChangeOut, FindingOut, HistoryOut, WaitOut, WhyOut } from "../../protocol/http/inspection.ts";
import { errorMessageOf } from "../../runs/format/run.ts";
import { deadlockOf, reachOf, waitsOf } from "./graph.ts";
import type { Paging, Reader } from "./reader.ts";

export function* whyOf(reader: Reader, state: State): Steps<WhyOut> {
  const { id, status, lock, delayed, callback, paused, heldBy } = state;
  const lastError = errorOf(reader, state);
  const Since = sinceOf(reader, state);
  const waits = yield* waitsOf(reader, state);
  const reach = yield* reachOf(reader, state, true);
  let deadlock: FindingOut | undefined;
  for (const member of reach.states.keys()) {
    deadlock = deadlockOf(reader, reach, member);
    if (deadlock || reader.givesUp()) break;
    if (reader.endsStep()) yield;
  }
  const Waits: WaitOut[] = [];
  for (const wait of waits) Waits.push(yield* withPlace(reader, state, wait));
  return present({
    ID: id,
    Status: status,
    Since,
    Attempt: state.attempt,
    Worker: lock?.worker,
    LeaseUntil: lock?.untilMs,
    DelayedUntil: delayed?.untilMs,
    Callback: callback?.uri,
    PausedReason: paused?.reason,
    LastError: lastError,
    HeldBy: heldBy === undefined ? undefined : reader.party(heldBy),
    Waits,
    Links: [...reach.states.values()].flatMap(({ links }) => links),
    Circle: deadlock,
    KnownSince: Math.floor(reader.traffic.chans.sinceMs),
    Complete: reader.isComplete,
  });
}

/** Larger data is not searched for an error, and longer messages are cut. */
const dataBytesMax = 64 * 1024;
const messageMax = 1024;

/** The error of a state. A failed run has it in its data. */
export function errorOf(reader: Reader, state: State): string | undefined {
  const data = state.status === "failed" ? dataOf(reader, state) : undefined;
  reader.spend(data?.length);
  if (data === undefined || data.length > dataBytesMax) return state.lastError;
  return errorMessageOf(JSON.parse(new TextDecoder().decode(data)))?.slice(0, messageMax) ?? state.lastError;
}

/** Since when the state has its status. A pending state counts from its oldest result. */
export function sinceOf(reader: Reader, state: State): number {
  const { status, selects, updatedAtMs } = state;
  if (status === "pending") return Math.floor(Math.min(...selects.map(({ result }) => result?.atMs ?? updatedAtMs)));
  const cause = status === "running" ? "handed_out" : status;
  return Math.floor(reader.changes(state).find(([kind]) => kind === cause)?.[1] ?? updatedAtMs);
}

/** Adds the position of a wait in its queue. The search walks towards both ends of the queue, until it reaches one. */
function* withPlace(reader: Reader, { selects }: State, wait: WaitOut): Steps<WaitOut> {
  if (wait.Of === undefined || wait.Op === "take") return wait;
  if (wait.Of === 1) return { ...wait, Place: 1 };
  const seq = selects.find(({ id }) => id === wait.Select)?.seq ?? 0;
  let ahead = reader.get<Waiter>(keys.waiter(seq, wait.Case));
  for (let behind = ahead, walked = 0; ahead && behind && !reader.givesUp(); walked++) {
    if (ahead.prev === undefined) return { ...wait, Place: walked + 1 };
    if (behind.next === undefined) return { ...wait, Place: Math.max(1, wait.Of - walked) };
    ahead = reader.get<Waiter>(ahead.prev);
    behind = reader.get<Waiter>(behind.next);
    if (reader.endsStep()) yield;
  }
  reader.isComplete = false;
  return wait;
}

/** The cursor is the number of the next change. */
export function* historyOf(reader: Reader, state: State, { cursor, limit }: Paging): Steps<HistoryOut> {
  const Total = state.history?.count ?? 0;
  const changes = reader.changes(state);
  const from = Math.max(0, Total - (Number(cursor) || Total));
  const Changes: ChangeOut[] = [];
  for (const change of changes.slice(from, from + limit)) {
    Changes.push(changeOut(reader, change));
    if (reader.endsStep()) yield;
  }
  return { ID: state.id, Changes, Total, Cursor: from + limit < changes.length ? `${Total - from - limit}` : null };
}

/** The field in which the response shows the string of a change. Default: `Select`. */
const texts: Partial<Record<ChangeKind, keyof ChangeOut>> = { handed_out: "Worker", error: "Reason", paused: "Reason" };

function changeOut(reader: Reader, [Kind, atMs, Index, text, other, chan]: Change): ChangeOut {
  return {
    Kind,
    At: Math.floor(atMs),
    Index,
    ...(text != null && { [texts[Kind] ?? "Select"]: text }),
    ...present({
      Chan: chan != null && reader.sees(chan) ? chan : undefined,
      Other: other == null ? undefined : reader.party(other),
    }),
  };
}
