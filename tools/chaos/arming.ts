/** The actions of an armed failpoint. A parent process sends them to its running node (node.ts). */
import type { Site } from "../../cluster/failpoint.ts";

export type Action =
  /** Ends the process with SIGKILL. */
  | { readonly kind: "exit" }
  /** Blocks the whole process. */
  | { readonly kind: "sleep"; readonly ms: number }
  | { readonly kind: "throw" };

export interface Armed {
  readonly site: Site;
  readonly action: Action;
  /** How many passes do nothing. The next one does the action, once. */
  readonly after: number;
}

/** @returns a function to call whenever a failpoint is passed */
export function strikeAt({ site, action, after }: Armed): (passed: Site) => void {
  let left = after;
  return (passed) => {
    if (passed !== site || left-- !== 0) return;
    act(action, site);
  };
}

function act(action: Action, site: Site): void {
  switch (action.kind) {
    case "exit":
      process.kill(process.pid, "SIGKILL");
      // The signal may come a moment later. Until then no more code of the node may run.
      for (;;);
    case "sleep":
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, action.ms);
      return;
    case "throw":
      throw new Error(`failpoint ${site}`);
  }
}
