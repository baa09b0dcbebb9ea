/**
 * Builds the data of an open run, as its next commit stores it.
 */
import { packRetries } from "../../runs/format/failed-steps.js";
import { formatFor, readAs } from "../../runs/format/format.js";
import type { SelectBody } from "../../protocol/requests.js";
import { retrySelect, type RunningData, type StepRetry } from "../../runs/format/run.js";
import { storedHeaders } from "../values/start.js";
import { keepsDates } from "./earlier/replay.js";
import { runNotes } from "./notes.js";
import type { Run } from "./run.js";

export function headOf({ origin, data: { request } }: Run): Pick<RunningData, "process" | "version" | "request"> {
  return { process: origin.workflow.name, version: origin.workflow.version, ...(request !== undefined && { request }) };
}

/** @param added the selects that the commit adds */
export function dataOf(run: Run, added: readonly SelectBody[]): RunningData {
  const { journal } = run;
  const { loops, ended } = run.durable;
  const { received } = run.durable.takeover;
  const {
    seed,
    task,
    callers,
    input,
    none,
    dates,
    timeoutMs,
    timeoutFrom,
    retried,
    needs,
    childKeys,
    defersFrom,
    keyOwners,
  } = run.data;
  const { isApart } = journal;
  const hasKeyed = !isApart && journal.entries.some((entry) => readAs(entry, "effect")?.isKeyed);
  const retries = run.durable.retries.size > 0 ? packRetries(retriesOf(run, added)) : undefined;
  const isBeyondOld =
    run.durable.needsNewWorker || run.selects.isWide || (retries?.moreRetries ?? childKeys) !== undefined;
  const minRelease = run.durable.excludesOlderWorkers
    ? "0.5"
    : (run.data.minRelease ?? (isBeyondOld ? "0.4" : undefined));
  const format = formatFor({ isApart, isExtended: hasKeyed || (timeoutMs ?? retried) !== undefined });
  const rest: Omit<RunningData, "slct" | "process" | "version"> = {
    seed,
    ...(task && { task }),
    ...(callers && { callers }),
    input,
    ...(none && { none }),
    ...(dates && { dates }),
    ...(keepsDates(run) && { keepsDates: true }),
    ...(run.durable.hasRefusedValue && { refusedValue: true }),
    ...(run.durable.addsCases && { addsCases: true }),
    ...(minRelease && { minRelease }),
    ...(timeoutMs !== undefined && { timeoutMs }),
    ...(timeoutFrom && { timeoutFrom }),
    ...(retried && { retried }),
    ...(run.data.mayRepeat && { mayRepeat: true }),
    ...(defersFrom !== undefined && { defersFrom }),
    ...(run.durable.aborted.size > 0 && { aborted: [...run.durable.aborted.values()] }),
    ...(run.durable.older.length > 0 && { older: run.durable.older }),
    ...(childKeys && { childKeys }),
    ...(keyOwners && { keyOwners }),
    ...(needs && { needs }),
    ...storedHeaders(run.headers),
    turn: run.commits.turns + 1,
    journal: [...journal.entries],
    ...(loops.size > 0 && { loops: Object.fromEntries(loops) }),
    ...retries,
    ...(ended.size > 0 && { ended: [...ended.values()] }),
    ...(received.length > 0 && { received }),
    ...(run.durable.unfinished.length > 0 && { unfinished: run.durable.unfinished }),
    ...runNotes(run),
  };
  return Object.assign(format, headOf(run), rest);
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
