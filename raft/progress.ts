/**
 * What a leader knows about one follower, and the flow control that follows from it.
 *
 * - Probe: the common prefix of the logs is unknown; one AppendEntries at a time.
 * - Replicate: it is known; several AppendEntries are in flight, and `nextIndex` runs ahead.
 * - Snapshot: the follower needs entries that are cut off here. It gets no entries; each heartbeat asks whether its log
 *   has reached the cut.
 *
 * Source: dissertation 3.5, 5, 10.2.
 */

import type { Entry, Index, NodeId } from "./types.ts";

export interface Progress {
  readonly id: NodeId;
  mode: "probe" | "replicate" | "snapshot";
  /** The follower's log is durable and equal to this one up to here. `matchIndex < nextIndex`. */
  matchIndex: Index;
  nextIndex: Index;
  /** Probe mode: the one message is in flight. */
  probeSent: boolean;
  /** Snapshot mode: the host was asked to send one. */
  snapshotAsked: boolean;
  /** Replicate mode: the messages in flight, oldest first. */
  readonly inflight: Window;
  /** The last commit index that it was told. */
  commitSent: Index;
  /** A heartbeat was answered although the follower lags, so a message may be lost: send one more, empty if need be. */
  poked: boolean;
  /** Tick of its last message. Until it has {@link Progress.answered}, the tick of the election or of its addition. */
  heardAt: number;
  /** It has answered in this term. */
  answered: boolean;
  /** The latest read round that it confirmed. */
  confirmedRound: number;
  /**
   * It denied entries that it had acknowledged, so its disk was emptied. Cleared when it has them again. A node that was
   * emptied before this leader heard from it looks like a new one: the host has to check who it is.
   */
  lost: boolean;
}

/** A ring of `max` messages: the last index of each, and its bytes. */
interface Window {
  readonly max: number;
  readonly bytesMax: number;
  readonly ends: Index[];
  readonly sizes: number[];
  head: number;
  count: number;
  bytes: number;
}

export function newProgress(
  id: NodeId,
  at: { nextIndex: Index; inflightMax: number; inflightBytesMax: number; tick: number },
): Progress {
  return {
    id,
    mode: "probe",
    matchIndex: 0,
    nextIndex: at.nextIndex,
    probeSent: false,
    snapshotAsked: false,
    inflight: newWindow(at.inflightMax, at.inflightBytesMax),
    commitSent: 0,
    poked: false,
    heardAt: at.tick,
    answered: false,
    confirmedRound: 0,
    lost: false,
  };
}

export function onHeard(progress: Progress, tick: number): void {
  progress.heardAt = tick;
  progress.answered = true;
}

/** Whether nothing may be sent until an answer arrives. */
export function isPaused({ mode, probeSent, poked, inflight }: Progress): boolean {
  if (mode === "snapshot") return !poked;
  return mode === "probe" ? probeSent : isFull(inflight);
}

/** The follower needs entries that are cut off here. It is asked for the entry before `firstIndex`. */
export function becomeSnapshot(progress: Progress, firstIndex: Index): void {
  if (progress.mode !== "snapshot") progress.snapshotAsked = false;
  progress.mode = "snapshot";
  progress.nextIndex = Math.max(progress.nextIndex, firstIndex);
  clear(progress.inflight);
}

/** With its next answer to a heartbeat, the follower is asked whether its log reaches `nextIndex - 1`. */
export function becomeProbe(progress: Progress, nextIndex: Index): void {
  progress.mode = "probe";
  progress.probeSent = true;
  progress.nextIndex = Math.max(nextIndex, progress.matchIndex + 1);
  clear(progress.inflight);
}

/** An AppendEntries with `entries` from `nextIndex` on was sent. */
export function onSent(progress: Progress, entries: readonly Entry[], commitIndex: Index): void {
  progress.commitSent = commitIndex;
  if (progress.mode === "probe") {
    progress.probeSent = true;
  } else if (progress.mode === "replicate" && entries.length > 0) {
    progress.nextIndex += entries.length;
    push(progress.inflight, progress.nextIndex - 1, bytesOf(entries));
  }
}

/**
 * @param cutIndex last index that is cut off here
 * @returns whether this may move the commit index
 */
export function onAccepted(progress: Progress, matchIndex: Index, cutIndex: Index): boolean {
  if (matchIndex < progress.matchIndex) return false;
  const changed = matchIndex > progress.matchIndex || progress.lost;
  progress.matchIndex = matchIndex;
  progress.lost = false;
  if (progress.mode === "snapshot" && matchIndex < cutIndex) return changed;
  if (progress.mode !== "replicate") {
    progress.mode = "replicate";
    progress.nextIndex = matchIndex + 1;
    clear(progress.inflight);
  } else {
    progress.nextIndex = Math.max(progress.nextIndex, matchIndex + 1);
    freeUpTo(progress.inflight, matchIndex);
  }
  return changed;
}

/**
 * The follower does not have the entry at `prevLogIndex`: the next probe looks further below.
 *
 * It never looks below what the follower acknowledged. A follower that denies such an entry has lost its disk, and is
 * marked as {@link Progress.lost}. A late answer from before the acknowledgement looks the same; the answer to the next
 * probe clears the mark.
 *
 * @param hintIndex upper bound of the common prefix
 * @returns whether a new probe is due
 */
export function onRejected(
  progress: Progress,
  { prevLogIndex, hintIndex }: { prevLogIndex: Index; hintIndex: Index },
): boolean {
  if (progress.mode === "snapshot") return false;
  const floor = progress.matchIndex;
  if (progress.mode === "replicate" ? prevLogIndex <= floor : prevLogIndex !== progress.nextIndex - 1) {
    return false;
  }
  if (progress.mode === "probe" && prevLogIndex <= floor) {
    progress.lost = floor > 0;
    return false;
  }
  progress.mode = "probe";
  progress.probeSent = false;
  progress.nextIndex = Math.max(Math.min(prevLogIndex, hintIndex + 1), floor + 1);
  clear(progress.inflight);
  return true;
}

/** A heartbeat was answered. Messages in flight may have been lost, so one more may be sent. */
export function onHeartbeatReturned(progress: Progress, lastIndex: Index): void {
  progress.probeSent = false;
  if (isFull(progress.inflight)) freeOldest(progress.inflight);
  if (progress.matchIndex < lastIndex || progress.mode !== "replicate") progress.poked = true;
}

function newWindow(max: number, bytesMax: number): Window {
  return { max: Math.max(1, max), bytesMax: Math.max(1, bytesMax), ends: [], sizes: [], head: 0, count: 0, bytes: 0 };
}

/** The last message may exceed `bytesMax`, so that one is always allowed. */
function isFull({ max, bytesMax, count, bytes }: Window): boolean {
  return count >= max || bytes >= bytesMax;
}

function push(window: Window, end: Index, bytes: number): void {
  const at = (window.head + window.count) % window.max;
  window.ends[at] = end;
  window.sizes[at] = bytes;
  window.count += 1;
  window.bytes += bytes;
}

function freeUpTo(window: Window, index: Index): void {
  while (window.count > 0 && (window.ends[window.head] ?? 0) <= index) freeOldest(window);
}

function freeOldest(window: Window): void {
  window.bytes -= window.sizes[window.head] ?? 0;
  window.head = (window.head + 1) % window.max;
  window.count -= 1;
}

function clear(window: Window): void {
  window.head = 0;
  window.count = 0;
  window.bytes = 0;
}

function bytesOf(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const { data } of entries) bytes += data.length;
  return bytes;
}
