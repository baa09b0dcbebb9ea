/**
 * Connects the records of a node with the process that has opened them.
 */
import type { LogStore } from "../../../cluster/storage.js";
import { drawAt, exponential, mix, streamSeed } from "../../random.js";
import { Violation } from "../checks/violation.js";
import type { Watched } from "../checks/watched.js";
import type { RecordsHost } from "./disk-records.js";
import type { RunContext } from "./run-context.js";

interface Owner extends Watched {
  readonly number: number;
  enter(life: number, run: () => void): void;
}

export function recordsHostOf(
  node: Owner,
  { life, log }: { readonly life: number; readonly log: LogStore },
  { loop, config, reference, buggify, verdict, checks }: RunContext,
): RecordsHost {
  const latency = (name: string, meanMs: number): (() => number) => {
    const seed = streamSeed(mix(config.seed, node.number), `${name} ${life}`);
    let writes = 0;
    return () => exponential(meanMs, drawAt(seed, ++writes));
  };
  return {
    ...{ loop, log, flushEntries: config.disk.flushEntries },
    flushMs: latency("store", 5 * config.disk.latencyMeanMs),
    writeMs: latency("incoming", config.disk.latencyMeanMs),
    complete: (run) => node.enter(life, run),
    onAdvanced: (index, term, writes) => {
      verdict.guard(() => {
        checks().applying(node, index, term);
        reference.compare(node.id, index, writes);
      });
    },
    onDamage: (error) => verdict.report(new Violation("the disk keeps the records", `${node.id}: ${String(error)}`)),
    isCongested: () => buggify.fires("congested", node.number),
  };
}
