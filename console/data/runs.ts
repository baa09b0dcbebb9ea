/** Turns the filters of the list of runs into requests, and counts the runs that pass them. */
import { ambiguityOf, parseDuration } from "../../protocol/duration.ts";
import { present } from "../../protocol/frozen/present.ts";
import { mergedWarnings, type RunCountOut } from "../../protocol/http/queries.ts";
import { runStatuses, type RunStatusFilter } from "../../protocol/http/runs.ts";
import type { Get } from "./live.ts";
import { scopes } from "./session.ts";
import { countsOf, readRunCounts, type RunFilter } from "./summary.ts";

export type RunSearch = RunFilter & { where?: string };

/** A duration counts back from now. The node reads any other time, or says what is wrong with it. */
function instant(text: string): number | string {
  const agoMs = /^\d+$/.test(text) || ambiguityOf(text) ? undefined : parseDuration(text);
  return agoMs === undefined ? text : Math.max(0, Math.floor(Date.now() - agoMs));
}

/** `customer = globex` becomes `customer=globex`. */
const labelOf = (text: string) => text.trim().replace(/\s*=\s*/, "=");

/** The query for a typed text: any part of an ID, or a label with its value. */
export function queryFor(text: string): string {
  const [, name, value] = /^([^=]+)=(.*)$/.exec(labelOf(text)) ?? [];
  const inId = `id.contains(${JSON.stringify(text)})`;
  return name === undefined ? inId : `(${inId} || labels[${JSON.stringify(name)}] == ${JSON.stringify(value)})`;
}

/** A text with the slash of a type is the beginning of an ID, which the index finds. Any other text needs a query. */
export function searchOf({ q = "", type = "", label = "", where = "", since, before }: Record<string, string>) {
  const text = q.trim();
  const typePrefix = type.trim() && `${type.trim()}/`;
  const isBeginning = text === "" || /^[^=]*\/|^[\w.-]+:$/.test(text);
  const own = where.trim() ? where : undefined;
  const both = own === undefined ? queryFor(text) : `(${own}\n) && ${queryFor(text)}`;
  const search: RunSearch = present({
    prefix: prefixOf(typePrefix, isBeginning ? text : ""),
    label: label.trim() ? label.split(/,(?=[^,=]+=)/).map(labelOf) : undefined,
    since: since ? instant(since) : undefined,
    before: before ? instant(before) : undefined,
    where: isBeginning ? own : both,
  });
  // A position in a message must not count the bracket before the user's query.
  const shift = isBeginning ? 0 : 1;
  const mistakeText = (message: string) => message.replace(/(?<=at position )\d+/, (at) => `${Number(at) - shift}`);
  return { search, mistakeText: (message: string) => mistakeText(message).replace(/^where /, "The query ") };
}

/** If a type is chosen, the user may type the ID with or without that type. */
function prefixOf(typePrefix: string, typed: string): string {
  if (typed.startsWith(typePrefix)) return typed;
  return typePrefix.startsWith(typed) ? typePrefix : typePrefix + typed;
}

/** The titles of the columns. A comma within brackets or quotes separates none. */
export const columnsIn = (text: string): string[] =>
  (text.match(/(?:"[^"]*"|'[^']*'|\([^)]*\)|\[[^\]]*\]|[^,])+/g) ?? []).map((one) => one.trim()).filter(Boolean);

/** A count shows a plus if it has more pages than this. */
const pagesMax = 5;
/** The next count waits this many times as long as the last has taken. */
const restFactor = 20;

export async function countRuns(get: Get, search: RunSearch) {
  if (search.where === undefined) return { ...(await readRunCounts(get, search)), warnings: [] };
  const beganMs = performance.now();
  const ask = (status?: RunStatusFilter) =>
    scopes(search.prefix).map((prefix) => pagesOf(get, { ...search, prefix, status, by: "status" }));
  const [all = [], retrying = [], owed = []] = await Promise.all(
    [ask(), ask("retrying"), ask("owed")].map((asked) => Promise.all(asked)),
  );
  get.restMs += restFactor * (performance.now() - beganMs);
  const partsOf = (scoped: RunCountOut[][], countsIn: (page: RunCountOut) => object) =>
    scoped.flatMap((pages) => pages.map((page) => ({ Counts: countsIn(page), Complete: !pages.at(-1)?.Cursor })));
  const parts = [
    ...partsOf(all, ({ Groups }) => Object.fromEntries(Groups.map(({ Keys, Count }) => [Keys[0] as string, Count]))),
    ...partsOf(retrying, ({ Count }) => ({ retrying: Count })),
    ...partsOf(owed, ({ Count }) => ({ owed: Count })),
  ];
  return { ...countsOf<RunStatusFilter>(parts, runStatuses), warnings: mergedWarnings(all.flat()) };
}

async function pagesOf(get: Get, query: Parameters<Get>[1]): Promise<RunCountOut[]> {
  const pages: RunCountOut[] = [];
  do pages.push(await get("/run/count", { ...query, cursor: pages.at(-1)?.Cursor ?? undefined }));
  while (pages.at(-1)?.Cursor && pages.length < pagesMax);
  return pages;
}
