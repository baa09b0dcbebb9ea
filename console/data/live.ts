/** Reads that repeat while the tab is visible. Unlike a stream of events, they cost no more on a busy cluster. */
import { useLayoutEffect, useState } from "preact/hooks";
import { pageMax } from "../../protocol/http/paths.ts";
import type { SlctError } from "../../sdk/client.ts";
import type { Call } from "../../sdk/client/http/transport.ts";
import { cell } from "./cell.ts";
import { readJson } from "./json.ts";
import { logIndex, requester, scopes } from "./session.ts";

/** `restMs` is the pause until the next read. Responses that were much work for the node make it longer. */
export type Get = { <T>(path: string, query?: Call["query"], waitMs?: number): Promise<T>; restMs: number };
/** After an error, `data` is the last response. `round` counts the calls of {@link refresh}. */
export type Live<T> = { readonly data?: T; readonly error?: SlctError; readonly round?: number };

/** The usual pauses between two reads, ms. `following` is for reads that the node holds until something changes. */
export const pace = { following: 500, quick: 2000, steady: 5000, slow: 15_000, off: 0 };
/** The effects of an action come soon, so the pauses begin short and double. */
const firstPauseMs = 500;
const bytesPerMsMax = { usual: 5, following: 200 };
const scanRestMs = 20_000;
const restMsMax = 600_000;

const round = cell(0);
export const refresh = () => round.set(round.get() + 1);
document.addEventListener("visibilitychange", refresh);

/**
 * When `inputs` change, and at {@link refresh}, it reads at once and gets nothing older than the page has seen. Otherwise
 * `load` gets its last result, if it has succeeded.
 */
export function useLive<T>(load: (get: Get, last?: T) => Promise<T>, pauseMs: number, ...inputs: unknown[]): Live<T> {
  const [live, setLive] = useState<Live<T>>({});
  useLayoutEffect(() => {
    const ended = new AbortController();
    const options = { stale: true, retry: false, minIndex: logIndex.get(), signal: ended.signal };
    const bytesPerMs = bytesPerMsMax[pauseMs === pace.following ? "following" : "usual"];
    async function read(soonMs: number, last?: T) {
      if (ended.signal.aborted || document.hidden || pauseMs === pace.off) return;
      const get: Get = async (path, query, waitMs) => {
        // Slow reads are the costly ones: the node may repeat an earlier response to them.
        if (pauseMs < pace.slow) options.minIndex = logIndex.get();
        const { text } = await requester.send("GET", path, options, { query, waitMs });
        get.restMs += text.length / bytesPerMs;
        return readJson(text);
      };
      get.restMs = Math.min(pauseMs, soonMs);
      const next: Live<T> = await load(get, last).then(
        (data) => ({ data, round: round.get() }),
        (error: SlctError) => ({ error }),
      );
      if (ended.signal.aborted) return;
      // The node may come back with a shorter log, as after a restore.
      if (next.error && (next.error.status ?? 500) >= 500) logIndex.set((options.minIndex = 0));
      setLive((last) => (next.error && next.error.code !== "not_found" ? { ...last, ...next } : next));
      if (next.error) get.restMs = Math.max(get.restMs, Math.min(soonMs, pace.quick));
      setTimeout(() => void read(2 * soonMs, next.data), Math.min(get.restMs, restMsMax));
    }
    void read(pauseMs < pace.slow ? firstPauseMs : pauseMs);
    return () => ended.abort();
  }, [round.use(), pauseMs, JSON.stringify(inputs)]);
  return live;
}

/** The cursor at which a list continues, for each prefix that the token may read. */
export type Places = readonly { readonly prefix: string; readonly cursor?: string }[];
export type Source = { path: string; member: string; query?: Call["query"]; from?: Places; limit?: number };
export const startAt = (prefix?: string): Places => scopes(prefix).map((prefix) => ({ prefix }));

/** Reads up to `pagesMax` pages of a list, until it has `limit` items. */
export async function readList<T>(get: Get, { path, member, query, from, limit = 100 }: Source, pagesMax = 3) {
  const filter = { ...query, ...(path === "/state" && { data: false }), limit: Math.min(limit, pageMax) };
  const list = { items: [] as T[], rest: from ?? startAt() };
  for (let page = 0; page < pagesMax && list.items.length < limit; page++) {
    const asked = list.rest.map((place) => get<Record<string, unknown>>(path, { ...filter, ...place }));
    const responses = await Promise.all(asked);
    list.items.push(...responses.flatMap((response) => response[member] as T[]));
    const next = list.rest.map(({ prefix }, n) => ({ prefix, cursor: responses[n]?.["Cursor"] as string }));
    list.rest = next.filter(({ cursor }) => cursor);
    if (list.items.length < limit) get.restMs += list.rest.length * scanRestMs;
  }
  return list;
}
