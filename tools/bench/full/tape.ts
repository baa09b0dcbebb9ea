/** Records the commands that the SDK sends for some runs, on a cluster in memory, and repeats them with other random IDs. */
import { randomUUID } from "node:crypto";
import type { Command } from "../../../select/command.ts";
import { keys } from "../../../select/keys.ts";
import type { Meta, Settings } from "../../../select/types.ts";
import type { MemoryNode } from "../../../src/testing/memory-node.ts";
import { createTestCluster } from "slct/testing";
import { chain, fanOut, signalled } from "../workflows/definitions.ts";
import { programsOf } from "../workflows/slct-engine.ts";
import type { Run } from "../workflows/workloads.ts";

/** A tape holds the whole life of a worker, so it leaves nothing behind but this many finished runs. */
export const tapeRuns = 20;

export interface Tape {
  readonly settings: Settings;
  /** Returns the commands with new IDs. */
  readonly play: () => Command[];
}

/** Run IDs, seeds and the names of clients. */
const randomText = /[0-9a-f]{8}-[0-9a-f-]{27}|[0-9a-f]{16,32}/g;

export async function recordTape(run: Run): Promise<Tape> {
  const cluster = createTestCluster();
  const node = cluster.node as MemoryNode;
  const commands: Command[] = [];
  const submit = node.submit.bind(node);
  node.submit = (command) => {
    commands.push(structuredClone(command));
    return submit(command);
  };
  const worker = cluster.worker({ workflows: [chain, fanOut, signalled] });
  const programs = programsOf(cluster.client);
  await cluster.complete(Promise.all(Array.from({ length: tapeRuns }, () => run(programs))));
  await cluster.complete(worker.stop());
  await cluster.untilQuiescent();
  const { settings } = node.view.get(keys.meta) as Meta;
  await cluster.close();
  const names = new Map<string, string>();
  const copy = copierOf(commands, names);
  const play = () => {
    for (const old of names.keys()) {
      const uuid = randomUUID();
      names.set(old, old.includes("-") ? uuid : uuid.replaceAll("-", "").slice(-old.length));
    }
    return copy() as Command[];
  };
  return { settings, play };
}

/** Adds the random texts of `value` to `names`. @returns a function that copies it with their current replacements */
function copierOf(value: unknown, names: Map<string, string>): () => unknown {
  if (typeof value === "string" || value instanceof Uint8Array) {
    const text = typeof value === "string" ? value : Buffer.from(value).toString("latin1");
    const matches = [...text.matchAll(randomText)];
    for (const [old] of matches) names.set(old, old);
    if (typeof value === "string") {
      if (matches.length === 0) return () => value;
      return () => matches.reduce((copy, [old]) => copy.replace(old, names.get(old) ?? old), value);
    }
    return () => {
      const copy = Buffer.from(value);
      for (const match of matches) copy.write(names.get(match[0]) ?? "", match.index, "latin1");
      return copy;
    };
  }
  if (typeof value !== "object" || value === null) return () => value;
  const parts = Object.entries(value).map(([name, part]) => ({ name, copy: copierOf(part, names) }));
  if (Array.isArray(value)) return () => parts.map(({ copy }) => copy());
  return () => {
    const result: Record<string, unknown> = {};
    for (const { name, copy } of parts) result[name] = copy();
    return result;
  };
}
