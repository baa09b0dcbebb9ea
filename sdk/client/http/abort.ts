/**
 * Lets any number of requests and pauses share an abort signal. Node.js warns of a leak when a signal has more than ten
 * listeners, so all of them share one listener.
 */
import type * as web from "../../values/web.ts";

type Listener = () => void;

const listenersOf = new WeakMap<web.AbortSignal, Set<Listener>>();

function callListeners(this: web.AbortSignal): void {
  for (const listener of listenersOf.get(this) ?? []) listener();
  listenersOf.delete(this);
}

/**
 * Adds a listener, which must not throw. As with `addEventListener`, it is not called if the signal has aborted
 * already.
 */
export function onAbort(signal: web.AbortSignal | undefined, listener: Listener): void {
  if (signal === undefined || signal.aborted) return;
  const listeners = listenersOf.get(signal) ?? new Set();
  if (listeners.size === 0) {
    listenersOf.set(signal, listeners);
    signal.addEventListener("abort", callListeners, { once: true });
  }
  listeners.add(listener);
}

export function offAbort(signal: web.AbortSignal | undefined, listener: Listener): void {
  const listeners = signal && listenersOf.get(signal);
  if (listeners?.delete(listener) && listeners.size === 0) signal?.removeEventListener("abort", callListeners);
}
