/**
 * `slct run ls` and `slct run show`: find runs, and see what one has done.
 */
import { Option, type Command } from "@commander-js/extra-typings";
import { runStatuses, type RunSummaryOut } from "../../../protocol/runs.js";
import { isEnd } from "../../../runs/views/summary.js";
import type { Client } from "../../../sdk/client.js";
import { instant, key, pairs, whole } from "../arguments.js";
import { since } from "../describe.js";
import { refuseUnclearFilters } from "../filter-flags.js";
import { writeJson } from "../json.js";
import { firstOf, list, type Ask } from "../many.js";
import { errorText } from "../runs/record-text.js";
import { runText } from "../runs/run-text.js";
import { endOf, readTree } from "../runs/tree.js";
import { act, show, type Shell } from "../shell.js";
import { cut, spanText } from "../text.js";
import { statusOption } from "./run-filter.js";

type Filter = NonNullable<Parameters<Client["listRuns"]>[0]>;

/** What a table shows unless the user asks for more. Programs get everything. */
const rowsMax = 50;
/** Children whose timelines are read: for their time in queues, and to unfold them. */
const childrenMax = { folded: 20, unfolded: 100 };
/** A row keeps so many columns for its note, also if the IDs are long. */
const noteColumnsMin = 30;

export function addList(run: Command): void {
  const command = run
    .command("ls")
    .description("list runs, the most recently changed first")
    .option("--type <name>", "only runs of this workflow", key)
    .option("--prefix <text>", "only IDs that begin with this")
    .addOption(statusOption())
    .option("--code-version <version>", "only runs with this version of their workflow", key)
    .option("-l, --label <name=value>", "only runs with this label; can be repeated", pairs)
    .option("--since <time>", "only those whose last change is since this time: a date, or 1h for an hour ago", instant)
    .option("--before <time>", "only those whose last change is before this time", instant)
    .option("--counts", "show how many there are of each status")
    .option("--limit <n>", `the most rows to print (default: ${rowsMax} in a table, else all)`, whole(1))
    .option("-w, --watch", "keep running, and show changes")
    .action(
      act((shell, { label, counts, limit, watch, ...given }) => {
        const filter = { ...given, ...(label && { labels: label }), signal: shell.signal };
        if (counts) return show(shell, watch, () => readCounts(shell, filter));
        const ask: Ask<RunSummaryOut> = async (page) => {
          const { Runs, Cursor } = await shell.client.listRuns({ ...filter, ...page, order: "newest" });
          return { items: Runs, Cursor };
        };
        if (shell.out.format === "table") return show(shell, watch, () => readTable(shell, ask, limit));
        return list(shell, { ...(limit && { limit }), ...(watch && { watch }) }, { ask, columns: {}, nameOf: idOf });
      }),
    );
  refuseUnclearFilters(command);
}

const idOf = ({ ID }: RunSummaryOut) => ID;

async function readCounts({ client, out }: Shell, filter: Filter): Promise<string> {
  const { Counts, Complete } = await client.listRuns({ ...filter, counts: true, limit: 1 });
  if (out.format === "json") return `${writeJson({ Counts, Complete })}\n`;
  const shown: readonly string[] | undefined =
    filter.status === "open" ? runStatuses.filter((one) => !isEnd(one)) : filter.status && [filter.status];
  const rows = Object.entries(Counts ?? {}).filter(([status]) => shown?.includes(status) ?? true);
  const COUNT = ([, count]: [string, number]) => `${count}${Complete === false ? " or more" : ""}`;
  return out.list(rows, { STATUS: ([status]) => status, COUNT }, COUNT);
}

async function readTable({ out }: Shell, ask: Ask<RunSummaryOut>, limit: number | undefined): Promise<string> {
  const found: RunSummaryOut[] = [];
  for await (const runs of firstOf(ask, limit ?? rowsMax + 1)) found.push(...runs);
  const runs = found.slice(0, limit ?? rowsMax);
  const columns = {
    ID: idOf,
    STATUS: ({ Status }: RunSummaryOut) => Status,
    AGE: ({ CreatedAt }: RunSummaryOut) => since(CreatedAt),
    TOOK: ({ CreatedAt, EndedAt }: RunSummaryOut) => (EndedAt === undefined ? "" : spanText(EndedAt - CreatedAt)),
    VERSION: ({ CodeVersion = "" }: RunSummaryOut) => CodeVersion,
  };
  const noteAt = out.list(runs, { ...columns, NOTE: () => "" }, idOf).indexOf("NOTE");
  const NOTE = (run: RunSummaryOut) => cut(noteOfRun(run), Math.max(noteColumnsMin, out.columns - noteAt));
  const more =
    found.length > runs.length ? `These are the newest ${rowsMax}. For more, add --limit N or a filter.\n` : "";
  return (out.list(runs, { ...columns, NOTE }, idOf) || "None.\n") + more;
}

/** The ID of a task names only its queue. */
function noteOfRun({ Activity, Parent, Problem, Error, Limit, PausedReason }: RunSummaryOut): string {
  const task = Activity !== undefined && `${Activity}${Parent === undefined ? "" : ` for ${Parent}`}`;
  const trouble = Problem?.Message ?? (Error ? errorText(Error) : (PausedReason ?? Limit?.Message));
  return [task, trouble].filter(Boolean).join(": ");
}

export function addShow(run: Command): void {
  run
    .command("show <id>")
    .description("show the input, steps, attempts, signals, children and end of a run")
    .option("--children", "show the steps of its children too")
    .option("--full", "do not cut values and errors, and show the items of maps")
    .addOption(new Option("--all", "show the whole timeline").conflicts("last"))
    .option("--last <n>", `show only so many records from the end (default: ${rowsMax} in a table, else all)`, whole(1))
    .option("-w, --watch", "keep running, and show changes")
    .action(act((shell, id, options) => show(shell, options.watch, () => readRun(shell, id, options))));
}

interface ShowOptions {
  readonly children?: true;
  readonly full?: true;
  readonly all?: true;
  readonly last?: number;
}

async function readRun({ client, out, signal, suggest }: Shell, id: string, options: ShowOptions): Promise<string> {
  const isTable = out.format === "table";
  const { children, full, all, last = isTable && !all ? rowsMax : Infinity } = options;
  const run = await client.run(id).get({ signal });
  if (out.format === "name") return `${out.plain(id)}\n`;
  const foldedMax = isTable ? childrenMax.folded : 0;
  const tree = await readTree(client, run, {
    last,
    signal,
    values: full || !isTable ? "full" : "cut",
    childrenMax: children ? childrenMax.unfolded : foldedMax,
  });
  if (isTable) return runText(run, tree, { nowMs: Date.now(), columns: out.columns, last, full, children }, suggest);
  const Children = children && [...tree.children.values()].map((child) => endOf(child, last));
  return `${writeJson({ ...run, ...endOf(tree.root, last), Children })}\n`;
}
