/** Calls that tell why something waits. docs/reference/routes.md lists their routes. */
import type * as out from "../../protocol/http/inspection.ts";
import type { Duration } from "../values/duration.ts";
import { seconds, type CallOptions, type ReadOptions, type Requester } from "./http/request.ts";

export function inspectionCalls(requester: Requester) {
  const read = <T>(path: string, options: ReadOptions, query: Record<string, string | number | undefined> = {}) =>
    requester.call<T>("GET", path, options, { query });
  const about =
    <T>(kind: string, what: string) =>
    (
      name: string,
      options: ReadOptions & {
        /** The `Cursor` of the previous page, for the calls that list. */
        readonly cursor?: string;
        /** The size of a page, for the calls that list. */
        readonly limit?: number;
      } = {},
    ) =>
      read<T>(`/${kind}/${encodeURIComponent(name)}/${what}`, options, {
        cursor: options.cursor,
        limit: options.limit,
      });
  const list =
    <T>(path: string) =>
    (
      options: ReadOptions & {
        /** Only names that begin with this. */
        prefix?: string;
        /** The `Cursor` of the previous page. */
        cursor?: string;
        /** The size of a page. */
        limit?: number;
        /** For `listFindings`: a shorter wait is not reported. Default 60 s. */
        older?: Duration;
      } = {},
    ) => {
      const { prefix, cursor, limit, older } = options;
      return read<T>(path, options, { prefix, cursor, limit, older: seconds(older) });
    };
  const listFindings: ReturnType<typeof list<out.FindingsOut>> = async (options) => {
    const page = await list<out.FindingsOut>("/findings")(options);
    const { namespace } = requester.transport;
    const local = (one: out.FindingOut): out.FindingOut =>
      one.Kind === "stuck" && one.Error ? { ...one, Error: namespace.localText(one.Error) } : one;
    return { ...page, Findings: page.Findings.map(local) };
  };
  return {
    /** Tells what a run or a state waits for, and who could unblock it. @throws SlctError `not_found` */
    why: about<out.WhyOut>("state", "why"),
    /** Reads the last 100 changes of a state. @throws SlctError `not_found` */
    getHistory: about<out.HistoryOut>("state", "history"),
    /** Reads the recent senders and receivers of a channel. */
    getTraffic: about<out.TrafficOut>("channel", "traffic"),
    /** Lists one page of the senders and receivers that are blocked on a channel. */
    listWaiters: about<out.WaitersOut>("channel", "waiters"),
    /** Lists one page of the values in the buffer of a channel, without receiving them. */
    listValues: about<out.ValuesOut>("channel", "values"),
    /** Lists one page of diagnostics, such as deadlocks, missing workers, full buffers and failures. */
    listFindings,
    /** Lists one page of waiting cases, grouped by channels with similar names. */
    listWaits: list<out.GroupsOut>("/waits"),
    /** Lists one page of timers, the next one first. */
    listTimers: list<out.TimersOut>("/timers"),
    /** Reads the name and the rights of this client's token. */
    getToken: (options: CallOptions = {}) => read<out.TokenOut>("/token", options),
  };
}
