/**
 * Lists of the API, page by page, and commands that do the same for many.
 */
import { isSlctError } from "../../sdk/client.ts";
import { pages } from "../../sdk/client/http/request.ts";
import { pageMax, statePath } from "../../protocol/http/paths.ts";
import type { Call } from "../../sdk/client/http/transport.ts";
import { ignoring } from "../../sdk/values/errors.ts";
import { exitCodeOf, messageOf, noteOf } from "./errors.ts";
import { inputLines } from "./input/input.ts";
import type { Columns } from "./output/output.ts";
import { show, type Shell } from "./shell.ts";

export interface ListOptions {
  readonly limit?: number;
  readonly watch?: true;
}

export type Ask<T> = (page: {
  readonly limit: number;
  readonly cursor?: string;
}) => Promise<{ readonly Cursor: string | null; readonly items: readonly T[] }>;

interface List<T> {
  readonly ask: Ask<T>;
  readonly columns: Columns<T>;
  readonly nameOf: (item: T) => string;
}

/** Asks for pages of states or channels. Their numbers stay as they were written. */
export function askAt<T>({ call }: Shell, path: "/state" | "/channel", query: Call["query"]): Ask<T> {
  return async (page) => {
    const response = (await call("GET", path, { query: { ...query, ...page } })) as unknown;
    const { Cursor, States, Channels = [] } = response as { Cursor: string | null; States?: T[]; Channels?: T[] };
    return { Cursor, items: States ?? Channels };
  };
}

/** The first `itemsMax` items, in pages. */
export async function* firstOf<T>(ask: Ask<T>, itemsMax: number): AsyncGenerator<readonly T[]> {
  let left = itemsMax;
  for await (const { items } of pages(ask, { limit: Math.min(itemsMax, pageMax) })) {
    yield items.slice(0, left);
    left -= items.length;
    if (left <= 0) return;
  }
}

/** Prints all, or the first `limit`. A watched list has 1,000 rows unless `limit` is given. */
export async function list<T>(shell: Shell, { limit, watch }: ListOptions, { ask, columns, nameOf }: List<T>) {
  const readPages = async (use: (text: string) => unknown) => {
    let titled = true;
    for await (const items of firstOf(ask, limit ?? (watch ? pageMax : Infinity))) {
      await use(shell.out.list(items, columns, nameOf, titled));
      titled &&= items.length === 0;
    }
  };
  if (!watch) return readPages((text) => shell.out.write(text));
  await show(shell, watch, async () => {
    const texts: string[] = [];
    await readPages((text) => texts.push(text));
    return texts.join("");
  });
}

/** Calls `run` for each item, as {@link eachOf} does, and prints the results. */
export function each(
  shell: Shell,
  ids: readonly string[],
  run: (id: string) => Promise<unknown>,
  pathOf = statePath,
): Promise<number> {
  return eachOf(shell, ids, async (id) => shell.out.done(await run(id), id), pathOf);
}

/**
 * Does the same for each ID; `-` stands for the IDs in the input. What the service refuses does not stop it.
 * @param run returns an exit code; nothing for 0
 * @param pathOf where the service has the thing with an ID
 * @returns the exit code of the first refusal, else the first one of `run` that is not 0
 */
export async function eachOf(
  shell: Shell,
  ids: readonly string[],
  run: (id: string) => Promise<number | void>,
  pathOf: (id: string) => string = statePath,
): Promise<number> {
  let refused = 0;
  let returned = 0;
  // The exit code stays 0, because a script may pass on a list that is empty.
  if (ids.includes("")) shell.out.warn(noteOf("An argument is empty, and is skipped. Is a shell variable not set?"));
  for (const given of ids)
    for await (const id of given === "-" ? inputIds(shell, pathOf) : [given]) {
      shell.signal.throwIfAborted();
      if (id === "") continue;
      try {
        const code = await run(id);
        returned ||= code ?? 0;
      } catch (error) {
        if (!isSlctError(error) || error.status === undefined) throw error;
        shell.out.warn(messageOf(error));
        refused ||= exitCodeOf(error);
      }
    }
  return refused || returned;
}

/** White space around an ID is mostly left by an editor. But an ID may begin or end with a space: such a one wins if it exists. */
async function* inputIds(shell: Shell, pathOf: (id: string) => string): AsyncGenerator<string> {
  const read = async (id: string) => shell.call("GET", pathOf(id));
  const exists = (id: string) => read(id).then(() => true, ignoring("not_found", "bad_id", "bad_request", "forbidden"));
  for await (const line of inputLines(shell.invocation))
    yield line === line.trim() || (await exists(line)) ? line : line.trim();
}
