/**
 * Inspects one channel: its traffic, its two queues, and its buffer. Every name is a channel.
 */
import { present } from "../../protocol/frozen/present.ts";
import type { Buffered } from "../../select/channels/chan.ts";
import { nameOf } from "../../select/states/history.ts";
import { keys } from "../../select/keys.ts";
import type { Steps } from "../../select/txn.ts";
import type { TrafficOut, ValuesOut, WaitersOut } from "../../protocol/http/inspection.ts";
import { usersOf } from "./partners.ts";
import type { Paging, Reader } from "./reader.ts";

/** The response shows only this many bytes of a value in the buffer. */
const shownBytesMax = 1024;

export function trafficOf(reader: Reader, chan: string): TrafficOut {
  const { chans } = reader.traffic;
  const { handOvers = [], minutes = [], sinceMs = chans.sinceMs } = chans.get(chan) ?? {};
  return {
    Chan: chan,
    Senders: usersOf(reader, { chan, side: "send" }),
    Receivers: usersOf(reader, { chan, side: "recv" }),
    HandOvers: handOvers.toReversed().map(({ atMs, moved: { other, state, waitedMs } }) => ({
      At: Math.floor(atMs),
      ...(other !== undefined && { From: reader.party(other) }),
      To: reader.party(state),
      WaitedMs: Math.floor(waitedMs),
    })),
    Minutes: minutes.map(({ atMs, send, recv }) => ({ At: atMs, Sent: send, Received: recv })),
    KnownSince: Math.floor(sinceMs),
  };
}

/**
 * Lists the senders, then the receivers. The cursor is the key of the next waiter. If that has left, the list begins
 * again.
 */
export function* waitersOf(reader: Reader, id: string, { cursor, limit }: Paging): Steps<WaitersOut> {
  const find = (key: string | undefined) => {
    const chan = reader.chan(id);
    if (!chan || !key?.startsWith("w\0")) return undefined;
    return reader.waiter(chan, "send", key) ?? reader.waiter(chan, "recv", key);
  };
  const { sendq, recvq } = reader.chan(id) ?? {};
  const Waiters: WaitersOut["Waiters"][number][] = [];
  let key = find(cursor) ? cursor : (sendq?.head ?? recvq?.head);
  for (let waiter = find(key); waiter && Waiters.length < limit && !reader.endsPage(); waiter = find(key)) {
    const { side: Op, state, sinceMs, priority: Priority } = waiter;
    Waiters.push(present({ Op, Who: reader.party(nameOf(state)), Since: Math.floor(sinceMs), Priority }));
    key = waiter.next ?? (waiter.side === "send" ? recvq?.head : undefined);
    if (reader.endsStep()) yield;
  }
  return { Waiters, Cursor: key ?? null };
}

/** Lists the values in the buffer, in their order. The cursor is the position of the next value, which may be negative. */
export function* valuesOf(reader: Reader, id: string, { cursor, limit }: Paging): Steps<ValuesOut> {
  const { first = 0, count = 0 } = reader.chan(id) ?? {};
  const Values: ValuesOut["Values"][number][] = [];
  let at = /^-?\d+$/.test(cursor ?? "") ? Math.max(first, Number(cursor)) : first;
  for (; at < first + count && Values.length < limit && !reader.endsPage(); at++) {
    if (reader.endsStep()) yield;
    const value = reader.get<Buffered>(keys.value(id, at));
    if (value === undefined) continue;
    const { data, from, returnedAtMs } = value;
    // As a stream, the decoder holds back a character that is cut.
    const Text = data ? new TextDecoder().decode(data.subarray(0, shownBytesMax), { stream: true }) : "null";
    const From = from === undefined ? undefined : reader.party(from);
    const ReturnedAt = returnedAtMs && Math.floor(returnedAtMs);
    Values.push(present({ Text, Bytes: (data ?? Text).length, From, ReturnedAt }));
    reader.spend(data?.length);
  }
  return { Values, Cursor: at < first + count ? `${at}` : null };
}
