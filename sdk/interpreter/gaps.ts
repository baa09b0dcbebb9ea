/**
 * Completes a retry: removes from the journal what followed from the failures that the client has removed.
 *
 * The code runs as a probe: without effects, and with no answer where it had failed. What it still asks for did not depend
 * on the failure, and stays. So finished work of other threads is not done again.
 */
import { readAs } from "../../protocol/format.js";
import { resultChannel, cancelSelect } from "../../protocol/frozen/names.js";
import { namesChannel, parseLabel } from "../../protocol/operation.js";
import { isOwedMark, reopened } from "../../protocol/owed.js";
import { startSelect, type JournalEntry, type RunningData } from "../../protocol/run.js";
import { brokenBy, type Origin, type Run } from "./run.js";

/**
 * The data for the first probe of a retry that finishes compensations, and the steps that must keep their idempotency keys.
 * @param replayed the run with its whole journal, if that has no marks: it has added them
 */
export function withGapsOfCompensations(
  given: RunningData,
  replayed: Run | undefined,
): Pick<Origin, "data" | "mayHaveBegun"> {
  const broken = replayed && brokenBy(replayed);
  if (broken) throw broken;
  const { journal, loops, at, removed } = reopened({ ...given, journal: replayed?.journal.entries ?? given.journal });
  const steps = new Map(removed.filter((entry) => readAs(entry, "step")).map(({ op, is }) => [op, { op, is }]));
  const data = { ...given, journal, loops, gaps: { at, children: given.gaps?.children ?? {} } };
  return { data, mayHaveBegun: { steps, next: [] } };
}

/**
 * @param given the data with which the probe began
 * @returns the data without `gaps`, or with them and a shorter journal for another probe
 * @throws SlctError if the code does not fit what was before the failure
 */
export function closeGaps(run: Run, given: RunningData): RunningData {
  const { gaps, ...data } = given;
  if (gaps === undefined || run.probe === undefined) return data;
  const broken = brokenBy(run);
  if (broken) {
    const at = data.journal.findIndex(({ op }) => op === broken.details["Op"]);
    // A compensation that has finished must not run again under another operation.
    if (at < gaps.at || data.retried?.isOwed) throw broken;
    return { ...given, journal: data.journal.slice(0, at) };
  }
  const { asked, unasked, spawned } = run.probe;
  const isAsked = (op: string) => op === startSelect || asked.has(op);
  const stays = (entry: JournalEntry) =>
    isOwedMark(entry) || entry.op === cancelSelect || (isAsked(entry.op) && !unasked.has(entry.op));
  const kept = data.journal.filter((entry, at) => at < gaps.at || stays(entry));
  const awaits = ({ op, is }: JournalEntry, id: string) => {
    const operation = asked.get(op) ?? parseLabel(is);
    return operation !== undefined && namesChannel(operation, resultChannel(id));
  };
  // Calls that ended with the process are made again, unless a recorded select has their ID.
  const isLost = (id: string | undefined) =>
    id !== undefined && !(gaps.children[id] ?? !run.bound.has(id)) && !kept.some((entry) => awaits(entry, id));
  const loops = Object.entries(data.loops ?? {}).filter(([op]) => isAsked(op));
  const received = data.received?.filter(({ Op, Select }) => Op === 1 || isAsked(Select));
  return {
    ...data,
    ...(received && { received }),
    // A reset has freed the places of the state.
    ...(data.takes && { takes: undefined }),
    journal: kept.filter(({ op }) => !isLost(spawned.get(op))),
    loops: Object.fromEntries(loops),
  };
}
