/**
 * `slct why`, `history`, `findings` and `timers`: what waits, for whom, and what helps.
 */
import type { Command } from "@commander-js/extra-typings";
import { pages, type Page } from "../../../sdk/client/request.js";
import { statePath } from "../../../protocol/paths.js";
import type * as out from "../../../protocol/inspection.js";
import { seconds, whole } from "../arguments.js";
import { since } from "../describe.js";
import type { Columns } from "../output.js";
import { act, show, type Shell } from "../shell.js";
import { timeText } from "../text.js";
import { readFacts } from "../why/facts.js";
import { incomplete, partyText, whyText } from "../why/text.js";

const watchable = <Usage extends string>(program: Command, usage: Usage, text: string) =>
  program.command(usage).description(text).option("-w, --watch", "show changes");
const listing = (program: Command, name: "findings" | "timers", text: string) =>
  watchable(program, name, text)
    .option("--prefix <text>", "only such names")
    .option("--limit <n>", "at most so many", whole(1), 100);

export function addWhy(program: Command): void {
  watchable(program, "why <id>", "tell why a run or a state does not go on, and what helps").action(
    act((shell, id, { watch }) => show(shell, watch, () => readWhy(shell, id))),
  );
  listing(program, "findings", "list runs that are stuck or have failed, circles, and full buffers")
    .option("--older <time>", "shorter waits are normal: seconds, or a time such as 1h", seconds, 60)
    .action(act((shell, given) => table(shell, "/findings", given, findings, (one) => one.Members[0] ?? one.Chan)));
}

export function addInspections(program: Command): void {
  watchable(program, "history <id>", "list the last 100 changes of a state, the newest first").action(
    act((shell, id, options) => table(shell, `${statePath(id)}/history`, options, changes, ({ Kind }) => Kind)),
  );
  listing(program, "timers", "list the next timers").action(
    act((shell, options) => table(shell, "/timers", options, timers, ({ ID }) => ID)),
  );
}

async function readWhy({ client, out, signal, suggest }: Shell, id: string): Promise<string> {
  const facts = await readFacts(client, id, { signal });
  if (out.format === "table") return whyText(facts, suggest);
  const { Problem, Limit } = facts.run ?? {};
  return out.list([{ ...facts.why, ...(Problem && { Problem }), ...(Limit && { Limit }) }], {}, () => id);
}

type Listed = { readonly Cursor: string | null; readonly Complete?: boolean };
type Options = { readonly watch?: true; readonly limit?: number };

function table<T>(shell: Shell, path: string, given: Options, columns: Columns<T>, nameOf: (row: T) => unknown) {
  const { watch, limit = 100, ...query } = given;
  const ask = ({ cursor }: Page) =>
    shell.requester.call<Listed>("GET", path, shell, { query: { ...query, limit, cursor } });
  return show(shell, watch, async () => {
    const rows: T[] = [];
    let note = "";
    for await (const page of pages(ask, {})) {
      const isEnough = rows.push(...(Object.values<unknown>(page).find(Array.isArray) as T[])) >= limit;
      if (page.Complete === false || rows.length > limit || (isEnough && page.Cursor)) note = `${incomplete}\n`;
      if (isEnough) break;
    }
    const text = shell.out.list(rows.slice(0, limit), columns, (row) => String(nameOf(row)));
    if (shell.out.format === "table") return (text || "None.\n") + note;
    process.stderr.write(note);
    return text;
  });
}

const changes: Columns<out.ChangeOut> = {
  AT: ({ At }) => timeText(At),
  CHANGE: ({ Kind }) => Kind.replace("_", " "),
  CHAN: ({ Chan = "" }) => Chan,
  WITH: ({ Other, Worker, Reason }) => (Other ? partyText(Other) : (Worker ?? Reason ?? "")),
};
const findings: Columns<out.FindingOut> = {
  FINDING: ({ Kind, Problem = Kind }) => (Problem === Kind ? Kind : `${Kind}: ${Problem}`),
  FOR: ({ Since }) => since(Since),
  PROCESSES: ({ Kind, Members }) =>
    // Any of the runs that lack a worker tells the same as the others.
    Kind.startsWith("no_") && Members.length > 1 ? `${Members[0]} and others` : Members.join(", "),
  ABOUT: ({ Chan, Error, Links = [] }) => Chan ?? Error?.split("\n")[0] ?? Links.map((one) => one.Chan).join(", "),
};
const timers: Columns<out.TimerOut> = { AT: ({ At }) => timeText(At), ID: ({ ID }) => ID, KIND: ({ Kind }) => Kind };
