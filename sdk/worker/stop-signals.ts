/**
 * Stops workers at signals of the operating system. All workers of a program share one listener for each signal, so
 * that the program ends only when the last of them has stopped.
 */

interface Process {
  readonly pid: number;
  prependListener(signal: string, listener: () => void): void;
  off(signal: string, listener: () => void): void;
  listenerCount(signal: string): number;
  kill(pid: number, signal: string): void;
}

interface Member {
  readonly stop: () => Promise<void>;
  /** The program has named the signal, so it ends by itself. */
  readonly isNamed: boolean;
}

interface Watch {
  readonly members: Set<Member>;
  readonly listener: () => void;
}

const usualSignals = ["SIGTERM", "SIGINT"];

/** A program may load this module twice. Each copy would then take the listener of the other for the program's own. */
const shared = globalThis as { process?: Partial<Process>; [key: symbol]: Map<string, Watch> | undefined };
const watches = (shared[Symbol.for("slct.stop-signals.1")] ??= new Map<string, Watch>());

/**
 * Calls `stop` at each of these signals. Without a list, it does so at SIGTERM and SIGINT, and then raises the signal
 * again unless the program listens too.
 * @returns a function to call before the promise of `stop` resolves
 */
export function stopAtSignals(stop: Member["stop"], named: readonly string[] | undefined): () => void {
  if (shared.process?.prependListener === undefined) return () => undefined;
  const process = shared.process as Process;
  const member = { stop, isNamed: named !== undefined };
  const signals = named ?? usualSignals;
  for (const signal of signals) (watches.get(signal) ?? watch(process, signal)).members.add(member);
  return () => {
    for (const signal of signals) {
      const known = watches.get(signal);
      if (!known?.members.delete(member) || known.members.size > 0) continue;
      process.off(signal, known.listener);
      watches.delete(signal);
    }
  };
}

function watch(process: Process, signal: string): Watch {
  const members = new Set<Member>();
  let isStopping = false;
  const listener = () => {
    // A terminal and `npm run` both pass on one Ctrl-C, so a repeated signal must not cut the grace short.
    if (isStopping) return;
    isStopping = true;
    const all = [...members];
    const isHandled = process.listenerCount(signal) > 1 || all.some(({ isNamed }) => isNamed);
    void Promise.all(all.map(({ stop }) => stop())).then(() => {
      isStopping = false;
      if (!isHandled) process.kill(process.pid, signal);
    });
  };
  // This listener comes first, because one that the program has added with `once` is gone after its turn.
  process.prependListener(signal, listener);
  watches.set(signal, { members, listener });
  return { members, listener };
}
