/**
 * `slct run ls` and `slct run count`: find and count runs.
 */
import type { Command } from "@commander-js/extra-typings";
import type { FoundRunOut } from "../../../../protocol/http/queries.ts";
import type { Json } from "../../../../protocol/http/responses.ts";
import { runStatuses } from "../../../../protocol/http/runs.ts";
import { isEnd } from "../../../../runs/views/summary.ts";
import type { CountRunsOptions, ListRunsOptions, RunCount, RunList } from "../../../../sdk/client.ts";
import { instant, key, pairs, whole } from "../../input/arguments.ts";
import { since } from "../../output/describe.ts";
import { refuseUnclearFilters } from "../../input/filter-flags.ts";
import { writeJson } from "../../output/json.ts";
import { firstOf, list, type Ask } from "../../many.ts";
import { errorText } from "../../runs/record-text.ts";
import { act, show, type Shell } from "../../shell.ts";
import { cut, spanText } from "../../output/text.ts";
import { statusOption, warnOfQuery, whereOption } from "./filter.ts";

/** What a table shows unless the user asks for more. Programs get everything. */
const rowsMax = 50;
/** A row keeps so many columns for its note, also if the IDs are long. */
const noteColumnsMin = 30;
const cellColumnsMax = 60;

function withFilters(command: Command) {
  refuseUnclearFilters(command);
  return command
    .option("--type <name>", "only runs of this workflow", key)
    .option("--prefix <text>", "only IDs that begin with this")
    .addOption(statusOption())
    .option("--code-version <version>", "only runs with this version of their workflow", key)
    .option("-l, --label <name=value>", "only runs with this label; can be repeated", pairs)
    .addOption(whereOption())
    .option("--since <time>", "only those whose last change is since this time: a date, or 1h for an hour ago", instant)
    .option("--before <time>", "only those whose last change is before this time", instant);
}

/** A node splits the expressions at their commas. */
const expressions = (text: string, before: readonly string[] = []) => [...before, key(text)];

export function addList(run: Command): void {
  withFilters(run.command("ls").description("list runs, the most recently changed first"))
    .option("--columns <names>", "show these values too, such as vars.city,vars.total", expressions)
    .option("--counts", "show how many there are of each status")
    .option("--limit <n>", `the most rows to print (default: ${rowsMax} in a table, else all)`, whole(1))
    .option("-w, --watch", "keep running, and show changes")
    .action(
      act(async (shell, { label, columns, counts, limit, watch, ...given }) => {
        const filter = { ...given, ...(label && { labels: label }), signal: shell.signal };
        if (counts) return show(shell, watch, () => readCounts(shell, filter));
        const warned: RunList[] = [];
        const ask: Ask<FoundRunOut> = async (page) => {
          const found = await shell.client.listRuns({
            ...filter,
            ...(columns && { columns }),
            ...page,
            order: "newest",
          });
          if (found.Warnings && !watch) warned.push({ ...found, Runs: [] });
          return { items: found.Runs, Cursor: found.Cursor };
        };
        if (shell.out.format === "table") await show(shell, watch, () => readTable(shell, ask, limit));
        else
          await list(shell, { ...(limit && { limit }), ...(watch && { watch }) }, { ask, columns: {}, nameOf: idOf });
        warnOfQuery(shell, warned);
      }),
    );
}

export function addCount(run: Command): void {
  withFilters(run.command("count").description("count runs, in all or in groups"))
    .option("--by <names>", "one group for each combination of these values, such as vars.city,status", expressions)
    .option("-w, --watch", "keep running, and show changes")
    .action(
      act((shell, { label, watch, ...given }) => {
        const options = { ...given, ...(label && { labels: label }), signal: shell.signal };
        return show(shell, watch, async () => groupsText(shell, await count(shell, options)));
      }),
    );
}

async function count(shell: Shell, options: CountRunsOptions): Promise<RunCount> {
  const counted = await shell.client.countRuns(options);
  warnOfQuery(shell, [counted]);
  return counted;
}

function groupsText({ out }: Shell, { Count, By, Groups }: RunCount): string {
  if (out.format === "json") return `${writeJson({ Count, By, Groups })}\n`;
  if (By.length === 0 || out.format === "name") return `${Count}\n`;
  type Group = (typeof Groups)[number];
  const keys = By.map((name, at) => [name, ({ Keys }: Group) => cellText(Keys[at])] as const);
  const COUNT = (group: Group) => String(group.Count);
  return out.list(Groups, { ...Object.fromEntries(keys), COUNT }, COUNT) || "None.\n";
}

function cellText(value: Json | undefined = null): string {
  if (value === null) return "-";
  return cut(typeof value === "string" ? value : writeJson(value), cellColumnsMax);
}

const idOf = ({ ID }: FoundRunOut) => ID;

async function readCounts(shell: Shell, filter: ListRunsOptions): Promise<string> {
  const { client, out } = shell;
  const { Counts, Complete } = await (filter.where === undefined
    ? client.listRuns({ ...filter, counts: true, limit: 1 })
    : countByStatus(shell, filter));
  if (out.format === "json") return `${writeJson({ Counts, Complete })}\n`;
  const shown: readonly string[] | undefined =
    filter.status === "open" ? runStatuses.filter((one) => !isEnd(one)) : filter.status && [filter.status];
  const rows = Object.entries(Counts ?? {}).filter(([status]) => shown?.includes(status) ?? true);
  const COUNT = ([, count]: [string, number]) => `${count}${Complete === false ? " or more" : ""}`;
  return out.list(rows, { STATUS: ([status]) => status, COUNT }, COUNT);
}

async function countByStatus(shell: Shell, filter: CountRunsOptions) {
  const { Count, Groups } = await count(shell, { ...filter, by: ["status"] });
  const counts = runStatuses.map((one) => [one, Groups.find(({ Keys }) => Keys[0] === one)?.Count ?? 0] as const);
  const { status } = filter;
  const marked = (status === "retrying" || status === "owed") && { [status]: Count };
  return { Counts: { ...Object.fromEntries(counts), ...marked }, Complete: true };
}

async function readTable({ out }: Shell, ask: Ask<FoundRunOut>, limit: number | undefined): Promise<string> {
  const found: FoundRunOut[] = [];
  for await (const runs of firstOf(ask, limit ?? rowsMax + 1)) found.push(...runs);
  const runs = found.slice(0, limit ?? rowsMax);
  const chosen = Object.keys(runs[0]?.Columns ?? {}).map(
    (name) => [name, ({ Columns }: FoundRunOut) => cellText(Columns?.[name])] as const,
  );
  const columns = {
    ID: idOf,
    STATUS: ({ Status }: FoundRunOut) => Status,
    AGE: ({ CreatedAt }: FoundRunOut) => since(CreatedAt),
    TOOK: ({ CreatedAt, EndedAt }: FoundRunOut) => (EndedAt === undefined ? "" : spanText(EndedAt - CreatedAt)),
    VERSION: ({ CodeVersion = "" }: FoundRunOut) => CodeVersion,
    ...Object.fromEntries(chosen),
  };
  const noteAt = out.list(runs, { ...columns, NOTE: () => "" }, idOf).indexOf("NOTE");
  const NOTE = (run: FoundRunOut) => cut(noteOfRun(run), Math.max(noteColumnsMin, out.columns - noteAt));
  const more =
    found.length > runs.length ? `These are the newest ${rowsMax}. For more, add --limit N or a filter.\n` : "";
  return (out.list(runs, { ...columns, NOTE }, idOf) || "None.\n") + more;
}

/** The ID of a task names only its queue. */
function noteOfRun({ Activity, Parent, Problem, Blocker, Error, Limit, PausedReason }: FoundRunOut): string {
  const task = Activity !== undefined && `${Activity}${Parent === undefined ? "" : ` for ${Parent}`}`;
  const blocked = Blocker && `Waits for ${Blocker.ID}: ${Blocker.Message}`;
  const trouble = Problem?.Message ?? blocked ?? (Error ? errorText(Error) : (PausedReason ?? Limit?.Message));
  return [task, trouble].filter(Boolean).join(": ");
}
