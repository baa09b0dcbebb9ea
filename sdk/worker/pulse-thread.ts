/**
 * The program of the thread that sends pulses. It runs from its own source text, so that it needs no file after bundling. It must
 * therefore use nothing else of this module, and have no named functions: bundlers that keep names add a helper to those.
 */
import type { Target } from "../client/target.js";

/** Begins the pulse of a worker; without a target, ends it. The thread sends `worker` back when a node has answered. */
export interface PulseOrder {
  readonly worker: string;
  readonly target?: Target;
}

export function pulseThread(): void {
  const everyMs = 1000;
  const answerMsMax = 5000;
  const { process } = globalThis;
  const { parentPort } = process.getBuiltinModule("worker_threads");
  const timers = new Map<string, ReturnType<typeof setInterval>>();

  parentPort?.on("message", ({ worker, target }: PulseOrder) => {
    clearInterval(timers.get(worker));
    timers.delete(worker);
    if (target === undefined) return;
    const { endpoints, headers } = target;
    let at = -1;
    let isFirst = true;
    /** The node that answered last. Each pulse clears it, so a node that is silent or refuses does not get the next one. */
    let answering: number | undefined;
    const pulse = {
      send(triesLeft: number): void {
        const own = (at = answering ?? (at + 1) % endpoints.length);
        answering = undefined;
        const url = new URL(`${endpoints[own]}/pulse`);
        const http = process.getBuiltinModule(url.protocol === "https:" ? "https" : "http");
        const signal = AbortSignal.timeout(answerMsMax);
        const request = http.request(url, { method: "POST", headers, signal }, (response) => {
          if (response.resume().statusCode === 200) answering = own;
          if (isFirst) parentPort.postMessage(worker);
          isFirst = false;
        });
        request.end().on("error", () => !signal.aborted && triesLeft > 1 && pulse.send(triesLeft - 1));
      },
    };
    timers.set(
      worker,
      setInterval(() => pulse.send(endpoints.length), everyMs),
    );
    pulse.send(endpoints.length);
  });
}
