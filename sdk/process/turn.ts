/**
 * One turn of a process: its code gets one answer, and runs until it waits again.
 *
 * Process code may await only its own operations. So everything that follows from one answer is done when the queue of
 * microtasks is empty. With setImmediate (Node, Bun, Deno), nothing else runs between two callbacks that are queued
 * together. The guard depends on that, so it works only there (guard.ts).
 */
import { startWatching, stopWatching, type Guard } from "./guard.js";

const immediate: ((run: () => void) => void) | undefined = (globalThis as { setImmediate?: (run: () => void) => void })
  .setImmediate;
const queueTask = immediate ?? messageTask();

/** Runs `begin` and everything that follows from it. */
export async function turn(begin: () => void, guard?: Guard): Promise<void> {
  const watched = guard !== undefined && immediate !== undefined;
  let failure: { readonly error: unknown } | undefined;
  await new Promise<void>((resolve) => {
    queueTask(() => {
      if (watched) startWatching(guard);
      try {
        begin();
      } catch (error) {
        failure = { error };
      }
    });
    queueTask(() => {
      const error = watched ? stopWatching() : undefined;
      if (error) failure ??= { error };
      resolve();
    });
  });
  if (failure) throw failure.error;
}

/** Resolves when the queue of microtasks is empty. */
export function microtasksDone(): Promise<void> {
  return new Promise((resolve) => queueTask(resolve));
}

/** Queues tasks without the minimum delay of timers. */
function messageTask(): (run: () => void) => void {
  const { port1, port2 } = new MessageChannel();
  const queue: (() => void)[] = [];
  (port2 as { onmessage?: () => void }).onmessage = () => queue.shift()?.();
  return (run) => {
    queue.push(run);
    port1.postMessage(null);
  };
}
