/**
 * Calls that tell why something waits. Their answers: docs/api/inspection.md.
 */
import type * as out from "../../protocol/inspection.js";
import type { Duration } from "../values/duration.js";
import { seconds, type CallOptions, type ReadOptions, type Requester } from "./request.js";

export function inspectionCalls(requester: Requester) {
  const read = <T>(path: string, options: ReadOptions, query: Record<string, string | number | undefined> = {}) =>
    requester.call<T>("GET", path, options, { query });
  const about =
    <T>(kind: string, what: string) =>
    (name: string, options: ReadOptions & { readonly cursor?: string; readonly limit?: number } = {}) =>
      read<T>(`/${kind}/${encodeURIComponent(name)}/${what}`, options, {
        cursor: options.cursor,
        limit: options.limit,
      });
  const list =
    <T>(path: string) =>
    (options: ReadOptions & { prefix?: string; cursor?: string; limit?: number; older?: Duration } = {}) => {
      const { prefix, cursor, limit, older } = options;
      return read<T>(path, options, { prefix, cursor, limit, older: seconds(older) });
    };
  return {
    /** Tells what a state waits for, and who could serve it. @throws SlctError `not_found` */
    why: about<out.WhyOut>("state", "why"),
    /** Reads the last 100 changes of a state. @throws SlctError `not_found` */
    getHistory: about<out.HistoryOut>("state", "history"),
    /** Reads who has used a channel. */
    getTraffic: about<out.TrafficOut>("channel", "traffic"),
    /** Reads a page of the queues of a channel. */
    listWaiters: about<out.WaitersOut>("channel", "waiters"),
    /** Reads a page of the buffer of a channel, and takes nothing. */
    listValues: about<out.ValuesOut>("channel", "values"),
    /** Reads a page of circles, orphans, full buffers and failures. Waits shorter than `older` are normal. */
    listFindings: list<out.FindingsOut>("/findings"),
    /** Reads a page of waiting cases, in groups of similar names. */
    listWaits: list<out.GroupsOut>("/waits"),
    /** Reads a page of timers, the next first. */
    listTimers: list<out.TimersOut>("/timers"),
    /** Reads the name and the rights of this client's token. */
    getToken: (options: CallOptions = {}) => read<out.TokenOut>("/token", options),
  };
}
