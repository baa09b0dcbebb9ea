/**
 * Completes a retry: removes from the journal what followed from the failures that the client has removed.
 *
 * The code runs without effects, and gets no answer where it had failed. What it still asks for did not depend on the failure,
 * and stays. So finished work of other threads is not done again.
 */
import { resultChannel } from "../../protocol/names.js";
import { startSelect, type RunningData } from "../../protocol/run.js";
import { Execution } from "./execution.js";
import type { ExecutionOptions } from "./settings.js";

export async function closeGaps(options: ExecutionOptions): Promise<RunningData> {
  const { gaps, ...data } = options.data;
  const [asked, unasked, spawned] = [new Set([startSelect]), new Set<string>(), new Map<string, string>()];
  if (gaps === undefined) return data;
  const { program } = await Execution.open({
    ...options,
    onAsked: (op) => asked.add(op),
    onUnasked: (op) => unasked.add(op),
    onSpawn: (id, op) => spawned.set(op, id),
  });
  if (program.broken) {
    const at = data.journal.findIndex(({ op }) => op === program.broken?.details["Op"]);
    if (at < gaps.at) throw program.broken;
    return closeGaps({ ...options, data: { ...options.data, journal: data.journal.slice(0, at) } });
  }
  const kept = data.journal.filter(({ op }, at) => at < gaps.at || (asked.has(op) && !unasked.has(op)));
  // Calls that ended with the process are made again, unless a recorded select has their ID.
  const isLost = (id: string | undefined) =>
    id !== undefined &&
    !(gaps.children[id] ?? !program.bound.has(id)) &&
    !kept.some(({ is }) => is.includes(resultChannel(id)));
  const loops = Object.entries(data.loops ?? {}).filter(([op]) => asked.has(op));
  const received = data.received?.filter(({ Op, Select }) => Op === 1 || asked.has(Select));
  return {
    ...data,
    ...(received && { received }),
    journal: kept.filter(({ op }) => !isLost(spawned.get(op))),
    loops: Object.fromEntries(loops),
  };
}
