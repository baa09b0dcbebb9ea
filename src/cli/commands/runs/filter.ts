/**
 * What the commands share that change many runs: the options of a filter, the question before it is applied, and the report.
 */
import { InvalidArgumentError, Option, type Command, type OptionValues } from "@commander-js/extra-typings";
import { present } from "../../../../protocol/frozen/present.ts";
import { parseBound } from "../../../../protocol/limits.ts";
import { mergedWarnings } from "../../../../protocol/http/queries.ts";
import { countText } from "../../../../runs/views/phrase.ts";
import { planLength, plannedMax } from "../../../../runs/format/repairs/repair.ts";
import { defaultStatus } from "../../../../runs/views/summary.ts";
import { statusFilters, type RunsChangedOut, type RunStatusFilter } from "../../../../protocol/http/runs.ts";
import { randomHex } from "../../../../sdk/client/http/request.ts";
import type { ChangeRunsOptions, RunFilter } from "../../../../sdk/client/runs/runs.ts";
import { key, pairs } from "../../input/arguments.ts";
import { noteOf, UsageError } from "../../errors.ts";
import { refuseUnclearFilters } from "../../input/filter-flags.ts";
import { confirm } from "../../input/input.ts";
import { requestIdOption } from "../../repeatable.ts";
import { Progress } from "../../runs/progress.ts";
import { totalsText } from "../../runs/repair-text.ts";
import type { Shell } from "../../shell.ts";
import { option } from "../../output/suggestions.ts";
import { offerPlan } from "./repairs.ts";

export interface FilterOptions {
  readonly type?: string;
  readonly prefix?: string;
  readonly status?: RunStatusFilter;
  readonly codeVersion?: string;
  readonly label?: Readonly<Record<string, string>>;
  readonly where?: string;
  readonly dryRun?: true;
  readonly yes?: true;
  readonly rate?: string;
  readonly requestId?: string;
  readonly cursor?: string;
}

/** For each verb, its word in sentences and its field in JSON. */
export const verbs = {
  cancel: { done: "cancelled", field: "Cancelled" },
  terminate: { done: "terminated", field: "Terminated" },
  retry: { done: "retried", field: "Retried" },
  resume: { done: "resumed", field: "Resumed" },
  tell: { done: "told", field: "Told" },
} as const;

export type Verb = keyof typeof verbs;

export function statusOption() {
  return new Option("--status <status>", "only runs with this status").choices(statusFilters);
}

export function whereOption() {
  return new Option("--where <query>", "only runs for which this query is true, such as 'vars.total > 50'");
}

export function warnOfQuery({ out }: Shell, pages: Parameters<typeof mergedWarnings>[0]): void {
  for (const warning of mergedWarnings(pages)) out.warn(noteOf(warning));
}

export function addFilterOptions<Args extends unknown[], Options extends OptionValues>(
  command: Command<Args, Options>,
): void {
  command.option("--type <name>", "in place of IDs: the runs of this workflow", key);
  command.option("--prefix <text>", "in place of IDs: the runs whose IDs begin with this", key);
  command.addOption(statusOption());
  command.option("--code-version <version>", "only runs with this version of their workflow", key);
  command.option("-l, --label <name=value>", "only runs with this label; can be repeated", pairs);
  command.addOption(whereOption());
  command.option("--dry-run", "change nothing, and print what would happen");
  command.option("-y, --yes", "do not ask for confirmation before a filter is applied");
  command.option("--rate <rate>", "with a filter: change at most this many runs in a time, such as 50/s", rateText);
  command.addOption(requestIdOption());
  command.option("--cursor <text>", "with --request-id: continue an interrupted filter where it has stopped", key);
  refuseUnclearFilters(command);
}

function rateText(text: string): string {
  if (parseBound("rate", text)?.count) return text;
  throw new InvalidArgumentError("Write a count and a time, such as 50/s or 100/15m.");
}

export function hasFilter({ type, prefix, status, codeVersion, label, where }: FilterOptions): boolean {
  return (type ?? prefix ?? status ?? codeVersion ?? label ?? where) !== undefined;
}

/** @throws UsageError if a command for IDs has an option that needs a filter */
export function checkWithoutFilter({ rate, cursor }: FilterOptions): void {
  if ((rate ?? cursor) !== undefined)
    throw new UsageError(
      `--${rate === undefined ? "cursor" : "rate"} needs a filter`,
      "Give --type or --prefix in place of IDs.",
    );
}

export function report({ out }: Shell, verb: Verb, id: string, isDryRun: boolean): Promise<void> {
  const { done, field } = verbs[verb];
  if (isDryRun) return out.done({ ID: id, DryRun: true }, id, `${id} would be ${done}`);
  return out.done({ ID: id, [field]: true }, id, `${id} is ${verb === "cancel" ? "being " : ""}${done}`);
}

interface Change extends ChangeRunsOptions {
  /** The beginning of a line of advice if some runs refuse the change. The flag with the request ID follows. */
  readonly afterRefusals?: string;
}

/** @returns the exit code */
export async function changeAll(shell: Shell, verb: Verb, options: FilterOptions, change: Change): Promise<number> {
  const { client, invocation, out } = shell;
  const { type, prefix, status, codeVersion, label: labels, where, dryRun = false, yes, rate, cursor } = options;
  const { requestId = randomHex(8) } = options;
  const { afterRefusals, ...given } = change;
  if (cursor !== undefined && options.requestId === undefined)
    throw new UsageError("--cursor needs --request-id", "Give both, as the interrupted command has printed them.");
  const filter = present({
    type: type || undefined,
    prefix: prefix || undefined,
    status,
    codeVersion: codeVersion || undefined,
    labels,
    where,
  });
  // A page of changes can take longer than other requests.
  const details = { ...given, ...present({ rate, cursor, requestId }), ...(await shell.patient()) };
  const { done } = verbs[verb];
  let { ifPlan } = given;
  if (!dryRun && !yes && invocation.stdin.isTTY) {
    const seen = await client.changeRuns(verb, filter, { ...details, dryRun: true });
    const { length } = seen.Changed;
    if (length > 0) warnOfQuery(shell, [seen]);
    if (length > 0) invocation.stderr.write(totalsText(seen));
    if (length > 0 && !(await confirm(`${countText(length, "run")} will be ${done}. Go on?`, invocation))) return 1;
    // More runs than a plan can name are confirmed only by their totals.
    if (length <= plannedMax) ifPlan = seen.Plan;
  }
  const count = () => countReached(shell, verb, filter, given);
  const needsIdFirst = options.requestId === undefined && verb !== "cancel" && verb !== "terminate";
  const progress = new Progress(out, { done, requestId, needsIdFirst, cursor, isDryRun: dryRun, count });
  const onProgress = async (page: RunsChangedOut) => {
    progress.note(page);
    if (page.Plan === undefined) for (const id of page.Changed) await report(shell, verb, id, dryRun);
    for (const { ID, Error } of page.Refused) out.warn(noteOf(`${ID}: ${Error.Message}`));
  };
  const changed = await progress.during(() =>
    client.changeRuns(verb, filter, { ...details, ifPlan, dryRun, onProgress }),
  );
  const { Changed, Refused } = changed;
  warnOfQuery(shell, [changed]);
  if (changed.Plan) await reportPlan(shell, verb, changed, changed.Plan);
  if (Refused.length > 0 && !dryRun && afterRefusals)
    out.warn(noteOf(`${afterRefusals} ${option("request-id", requestId)}`));
  if (out.format === "table")
    await out.write(`${countText(Changed.length, "run")} ${dryRun ? "would be " : ""}${done}.\n`);
  return Refused.length > 0 ? 1 : 0;
}

/** How many runs the change would reach now. Undefined if the counts of the index do not tell that. */
async function countReached({ client, signal }: Shell, verb: Verb, filter: RunFilter, { now }: Change) {
  const { status = defaultStatus(verb, { Now: now }), codeVersion, ...names } = filter;
  if (now || (codeVersion ?? names.where) !== undefined) return undefined;
  const { Counts, Complete } = await client.listRuns({ ...names, counts: true, limit: 1, signal });
  if (!Counts || !Complete) return undefined;
  return status === "open" ? Counts.pending + Counts.running + Counts.waiting + Counts.paused : Counts[status];
}

/** The command prints a longer plan only as JSON. */
const shownPlanLengthMax = 10 * planLength;

/** Each run has its part of the plan in JSON. Only a table has the totals on the standard output. */
async function reportPlan(shell: Shell, verb: Verb, seen: RunsChangedOut, plan: string): Promise<void> {
  const { out, invocation } = shell;
  const { done } = verbs[verb];
  for (const [at, ID] of seen.Changed.entries()) {
    const Plan = plan.slice(at * planLength, (at + 1) * planLength);
    await out.done({ ID, DryRun: true, Plan }, ID, `${ID} would be ${done}`);
  }
  if (out.format !== "table") return void invocation.stderr.write(totalsText(seen));
  await out.write(totalsText(seen));
  offerPlan(shell, plan.length > shownPlanLengthMax ? "and the joined Plan fields of -o json" : plan);
}
