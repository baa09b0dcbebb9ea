/**
 * Builds the data of an open run, as its next commit stores it.
 */
import { present } from "../../../protocol/frozen/present.js";
import { packRetries } from "../../../runs/format/failed-steps.js";
import { formatFor } from "../../../runs/format/format.js";
import type { SelectBody } from "../../../protocol/http/requests.js";
import { retrySelect, type RunningData, type StepRetry } from "../../../runs/format/run.js";
import { storedHeaders } from "../../values/start.js";
import { runNotes } from "./notes.js";
import type { Run } from "../run.js";

export function headOf({ origin, data: { request } }: Run): Pick<RunningData, "process" | "version" | "request"> {
  return { process: origin.workflow.name, version: origin.workflow.version, ...(request !== undefined && { request }) };
}

/** @param added the selects that the commit adds */
export function dataOf(run: Run, added: readonly SelectBody[]): RunningData {
  const { data, journal, durable } = run;
  const { isApart } = journal;
  const retries = durable.retries.size > 0 ? packRetries(retriesOf(run, added)) : undefined;
  const format = formatFor({ isApart });
  const own = present({
    seed: data.seed,
    task: data.task,
    callers: data.callers,
    input: data.input,
    inputHash: data.inputHash,
    none: data.none,
    dates: data.dates,
    quirks: unlessEmpty([...durable.quirks]),
    uncheckedUntil: durable.uncheckedUntil,
    addsCases: durable.addsCases || undefined,
    leavesOutWork: durable.leavesOutWork || undefined,
    varsOfCode: data.varsOfCode,
    timeoutMs: data.timeoutMs,
    timeoutFrom: data.timeoutFrom,
    retried: data.retried,
    mayRepeat: data.mayRepeat,
    defersFrom: data.defersFrom,
    aborted: durable.aborted.size > 0 ? [...durable.aborted.values()] : undefined,
    older: unlessEmpty(durable.older),
    childKeys: data.childKeys,
    keyOwners: data.keyOwners,
    spent: data.spent,
    followed: run.ending.followed,
    sharedVar: durable.sharedVar,
    needs: data.needs,
    headers: storedHeaders(run.headers).headers,
    turn: run.commits.turns + 1,
    journal: [...journal.entries],
    loops: durable.loops.size > 0 ? Object.fromEntries(durable.loops) : undefined,
  });
  const unread = present({
    ended: durable.ended.size > 0 ? [...durable.ended.values()] : undefined,
    received: unlessEmpty(durable.takeover.received),
    unfinished: unlessEmpty(durable.unfinished),
  });
  const begin = Object.assign(format, headOf(run), own);
  return Object.assign(begin, retries, unread, runNotes(run));
}

/** The list, or undefined if it is empty. Empty lists are not stored. */
export function unlessEmpty<List extends readonly unknown[]>(list: List): List | undefined {
  return list.length > 0 ? list : undefined;
}

/**
 * The records of the failed steps. If the timer of a step has no room in the state yet, its record says when it is due.
 */
function* retriesOf(run: Run, added: readonly SelectBody[]): Iterable<[string, StepRetry]> {
  const ids = new Set(added.map(({ ID }) => ID));
  for (const [op, retry] of run.durable.retries) {
    const id = retrySelect(op, retry.attempts);
    const dueAt = ids.has(id) ? undefined : run.selects.timers.get(id)?.dueAt;
    yield [op, dueAt === undefined ? retry : { ...retry, dueAt }];
  }
}
