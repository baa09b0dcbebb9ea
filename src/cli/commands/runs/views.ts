/**
 * `slct run show`: what one run has done.
 */
import { Option, type Command } from "@commander-js/extra-typings";
import { whole } from "../../input/arguments.ts";
import { writeJson } from "../../output/json.ts";
import { runText } from "../../runs/run-text.ts";
import { endOf, readTree } from "../../runs/tree.ts";
import { act, show, type Shell } from "../../shell.ts";

/** What a table shows unless the user asks for more. Programs get everything. */
const rowsMax = 50;
/** Children whose timelines are read: for their time in queues, and to unfold them. */
const childrenMax = { folded: 20, unfolded: 100 };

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
