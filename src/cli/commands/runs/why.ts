/**
 * `slct run why`, `run history`, `findings` and `timers`: what waits, for whom, and what helps.
 */
import type { Command } from "@commander-js/extra-typings";
import { pages, type Page } from "../../../../sdk/client/http/request.ts";
import { ignoring } from "../../../../sdk/values/errors.ts";
import { splitId } from "../../../../protocol/frozen/names.ts";
import { messageName, scheduleName, typeOf } from "../../../../protocol/names.ts";
import { statePath } from "../../../../protocol/http/paths.ts";
import type * as out from "../../../../protocol/http/inspection.ts";
import { seconds, whole } from "../../input/arguments.ts";
import { since } from "../../output/describe.ts";
import type { Columns } from "../../output/output.ts";
import { act, show, type Shell } from "../../shell.ts";
import { timeText } from "../../output/text.ts";
import { readFacts } from "../../why/facts.ts";
import { incomplete, partyText, whyText } from "../../why/text.ts";

/** The API keeps its names for these changes. People see the words of the manual. */
const changeTexts: Readonly<Record<string, string>> = { handed_out: "delivered", put_back: "committed" };

const watchable = <Usage extends string>(program: Command, usage: Usage, text: string) =>
  program.command(usage).description(text).option("-w, --watch", "keep running, and show changes");
const listing = (program: Command, name: "findings" | "timers", text: string) =>
  watchable(program, name, text)
    .option("--prefix <text>", "only IDs and channels that begin with this")
    .option("--limit <n>", "the most rows to print", whole(1), 100);

export function addWhy(run: Command): void {
  watchable(run, "why <id>", "explain why a run or a state does not continue, and suggest the next command").action(
    act((shell, id, { watch }) => show(shell, watch, () => readWhy(shell, id))),
  );
}

export function addHistory(run: Command): void {
  watchable(run, "history <id>", "list the last 100 changes of a run or a state, the newest first").action(
    act((shell, id, options) => table(shell, `${statePath(id)}/history`, options, changes)),
  );
}

export function addFindings(program: Command): void {
  listing(program, "findings", "list what is stuck, then the failures that no code has decided")
    .option("--older <time>", "ignore shorter waits: seconds, or a time such as 1h", seconds, 60)
    .action(act((shell, options) => table(shell, "/findings", options, findings)));
}

export function addTimers(program: Command): void {
  listing(program, "timers", "list the next timers").action(
    act((shell, options) => table(shell, "/timers", options, timers)),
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

interface View<T> {
  readonly columns: Columns<T>;
  readonly nameOf: (row: T) => unknown;
  /** Changes the rows of a table. Programs get those of the node. */
  readonly forPeople?: (rows: readonly T[], shell: Shell) => T[] | Promise<T[]>;
}

function table<T>(shell: Shell, path: string, given: Options, { columns, nameOf, forPeople }: View<T>): Promise<void> {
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
    const first = rows.slice(0, limit);
    const shown = shell.out.format === "table" && forPeople ? await forPeople(first, shell) : first;
    const text = shell.out.list(shown, columns, (row) => String(nameOf(row)));
    if (shell.out.format === "table") return (text || "None.\n") + note;
    shell.out.warn(note);
    return text;
  });
}

const changes: View<out.ChangeOut> = {
  nameOf: ({ Kind }) => Kind,
  columns: {
    AT: ({ At }) => timeText(At),
    CHANGE: ({ Kind }) => changeTexts[Kind] ?? Kind.replace("_", " "),
    CHAN: ({ Chan = "" }) => Chan,
    WITH: ({ Other, Worker, Reason }) => (Other ? partyText(Other) : (Worker ?? Reason ?? "")),
  },
};

const findings: View<out.FindingOut> = {
  nameOf: ({ Members, Chan }) => Members[0] ?? Chan,
  // A run that has ended waits for nobody, and must not hide what is stuck.
  forPeople: (rows) => [...rows.filter(({ Ended }) => !Ended), ...rows.filter(({ Ended }) => Ended)],
  columns: {
    FINDING: ({ Kind, Problem = Kind }) => (Problem === Kind ? Kind : `paused: ${Problem}`),
    FOR: ({ Since }) => since(Since),
    RUNS: ({ Kind, Members }) =>
      // All runs that lack the same worker have the same explanation, so one of them is enough.
      Kind.startsWith("no_") && Members.length > 1 ? `${Members[0]} and others` : Members.join(", "),
    ABOUT: ({ Kind, Chan, Error, Links = [] }) =>
      (Kind === "stopped" ? Error : Chan) ?? Error?.split("\n")[0] ?? Links.map((one) => one.Chan).join(", "),
  },
};

const timers: View<out.TimerOut> = {
  nameOf: ({ ID }) => ID,
  columns: { AT: ({ At }) => timeText(At), ID: ({ ID }) => ID, KIND: ({ Kind }) => Kind },
  forPeople: async (rows, shell) => {
    const named: out.TimerOut[] = [];
    for (const timer of rows) named.push({ ...timer, ID: (await scheduleOf(shell, timer.ID)) ?? timer.ID });
    return named;
  },
};

/** The timer of a schedule is in a child that has a random key. @returns the ID of the schedule */
async function scheduleOf({ client, signal }: Shell, id: string): Promise<string | undefined> {
  if (typeOf(splitId(id).id) !== messageName(scheduleName)) return undefined;
  return (await client.run(id).get({ signal }).catch(ignoring("not_found")))?.Parent;
}
