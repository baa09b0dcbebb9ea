/** Freezes an engine while another one is measured. Work that it has put off, such as merges, then counts in its own next round. */
import type { Engine } from "../workflows/engine.ts";
import { childrenOf } from "./usage.ts";

const frozen = new Map<Engine, readonly number[]>();

export function freeze(engine: Engine): void {
  const pids = [engine.workerPid, ...engine.nodePids].flatMap((pid) => [pid, ...childrenOf(pid)]);
  frozen.set(engine, pids);
  signalAll(pids, "SIGSTOP");
}

export function thaw(engine: Engine): void {
  signalAll(frozen.get(engine) ?? [], "SIGCONT");
  frozen.delete(engine);
}

/** Lets an engine run during `work`, and freezes it again if it was frozen. */
export function whileThawed<T>(engine: Engine, work: () => Promise<T>): Promise<T> {
  if (!frozen.has(engine)) return work();
  thaw(engine);
  return work().finally(() => freeze(engine));
}

function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal);
    } catch {
      // The process has ended.
    }
  }
}

// A frozen process would not notice the end of its parent.
process.once("exit", () => [...frozen.keys()].forEach(thaw));
