/**
 * Lists of the API, page by page, and commands that do the same for many.
 */
import { isSlctError } from "../../sdk/client.js";
import { pages, type Page } from "../../sdk/client/request.js";
import type { Call } from "../../sdk/client/transport.js";
import { exitCodeOf, messageOf } from "./errors.js";
import { inputLines } from "./input.js";
import type { Columns } from "./output.js";
import { show, type Shell } from "./shell.js";

export interface ListOptions {
  readonly limit?: number;
  readonly watch?: true;
}

interface List<T> {
  readonly path: "/state" | "/channel";
  readonly query: Call["query"];
  readonly columns: Columns<T>;
  readonly nameOf: (item: T) => string;
}

interface Answer<T> {
  readonly Cursor: string | null;
  readonly States?: readonly T[];
  readonly Channels?: readonly T[];
}

const pageMax = 1000;

/** Prints all, or the first `limit`. A watched list has 1,000 rows unless `limit` is given. */
export async function list<T>(shell: Shell, { limit, watch }: ListOptions, { path, query, columns, nameOf }: List<T>) {
  const rowsMax = limit ?? (watch ? pageMax : Infinity);
  const ask = async ({ cursor }: Page) => {
    const page = await shell.call("GET", path, { query: { ...query, cursor, limit: Math.min(rowsMax, pageMax) } });
    const { Cursor, States, Channels = [] } = page as unknown as Answer<T>;
    return { Cursor, items: States ?? Channels };
  };
  const readPages = async (use: (text: string) => unknown) => {
    let left = rowsMax;
    let titled = true;
    for await (const { items } of pages(ask, {})) {
      await use(shell.out.list(items.slice(0, left), columns, nameOf, titled));
      titled &&= items.length === 0;
      left -= items.length;
      if (left <= 0) return;
    }
  };
  if (!watch) return readPages((text) => shell.out.write(text));
  await show(shell, watch, async () => {
    const texts: string[] = [];
    await readPages((text) => texts.push(text));
    return texts.join("");
  });
}

/**
 * Does the same for each ID and prints what it gives; `-` stands for the IDs in the input. What the service refuses does not
 * stop it.
 * @returns the exit code of the first refusal
 */
export async function each(
  shell: Shell,
  ids: readonly string[],
  run: (id: string) => Promise<unknown>,
): Promise<number> {
  let code = 0;
  for (const given of ids)
    for await (const id of given === "-" ? inputLines(shell.signal) : [given]) {
      shell.signal.throwIfAborted();
      if (id === "") continue;
      try {
        await shell.out.done(await run(id), id);
      } catch (error) {
        if (!isSlctError(error) || error.status === undefined) throw error;
        process.stderr.write(messageOf(error));
        code ||= exitCodeOf(error);
      }
    }
  return code;
}
