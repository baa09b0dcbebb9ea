/**
 * Makes the two results of a query from its scan: a page of runs, and a page of counts.
 */
import { SlctError } from "../../protocol/errors.ts";
import { groupsMax, mergedGroups, tooManyGroups } from "../../protocol/http/queries.ts";
import type { FoundRunOut, FoundRunsOut, RunCountOut, RunGroupOut } from "../../protocol/http/queries.ts";
import type { Json } from "../../protocol/http/responses.ts";
import type { RunSummaryOut } from "../../protocol/http/runs.ts";
import { shortened } from "../../runs/format/values/shorten.ts";
import type { RunSearch, StateApi } from "../../runs/requests/service.ts";
import type { Exchange } from "../exchange.ts";
import { ranges } from "../wire/query.ts";
import { compileColumns } from "./compile.ts";
import { planOf } from "./plan.ts";
import { Scan } from "./scan.ts";

/** The characters of one value of a column or a group, as JSON. */
const cellLengthMax = 1024;

/** The caller has made sure that the node is fresh enough. @throws SlctError `bad_request`, `encoded` */
export async function findPage(
  exchange: Exchange,
  service: StateApi,
  { columns: text, ...search }: RunSearch & { readonly columns?: string | undefined },
): Promise<FoundRunsOut> {
  const columns = text === undefined ? [] : compileColumns("columns", text);
  const { limit = ranges.limit.default } = search;
  const Runs: FoundRunOut[] = [];
  const scan = new Scan(exchange, service, planOf(exchange, search, { columns, listsRuns: true }));
  const scanned = await scan.page(({ details }, cells) => {
    const Columns = Object.fromEntries(columns.map((column, at) => [column.text, cut(cells[at] ?? null)]));
    return Runs.push({ ...(details.summary as RunSummaryOut), ...(text !== undefined && { Columns }) }) >= limit;
  });
  return { Runs, ...scanned };
}

function cut(cell: Json): Json {
  const text = JSON.stringify(cell);
  return text.length <= cellLengthMax ? cell : shortened(typeof cell === "string" ? cell : text, cellLengthMax);
}

/** As {@link findPage}. @throws SlctError `too_many`, `too_large` */
export async function countPage(
  exchange: Exchange,
  service: StateApi,
  { by, ...search }: RunSearch & { readonly by?: string | undefined },
): Promise<RunCountOut> {
  const columns = by === undefined ? [] : compileColumns("by", by);
  const groups = new Map<string, RunGroupOut>();
  let Count = 0;
  // A run keeps its place in the order by ID, so each one is counted once.
  const plan = planOf(exchange, { ...search, order: "id" }, { columns, listsRuns: false });
  const scanned = await new Scan(exchange, service, plan).page(({ id }, Keys) => {
    Count += 1;
    if (by === undefined) return false;
    const key = JSON.stringify(Keys);
    if (key.length > cellLengthMax)
      throw new SlctError("too_large", `The values of by have more than ${cellLengthMax} characters in ${id}.`);
    groups.set(key, { Keys, Count: 1 + (groups.get(key)?.Count ?? 0) });
    if (groups.size > groupsMax) throw new SlctError("too_many", tooManyGroups);
    return false;
  });
  return { Count, By: columns.map(({ text }) => text), Groups: mergedGroups([...groups.values()]), ...scanned };
}
