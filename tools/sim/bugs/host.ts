/**
 * Bugs in the loop that writes, sends and applies, and in the handling of restarts.
 */
import type { Bug } from "./bug.ts";

export const hostBugs: readonly Bug[] = [
  {
    name: "sent-before-write",
    file: "cluster/driver.ts",
    find: "for (const message of ready.messages) this.#context.send(message);",
    replace: "for (const message of [...ready.messages, ...ready.messagesAfterPersist]) this.#context.send(message);",
    why: "messages that depend on a write are sent before it is complete",
  },
  {
    name: "failed-write-ignored",
    file: "cluster/driver.ts",
    find: "if (write !== undefined) await write;",
    replace: "await write?.catch(() => undefined);",
    why: "the node continues after a failed write",
  },
  {
    name: "vote-not-written",
    file: "cluster/driver.ts",
    find: "this.#log.append({ hardState, entries, ",
    replace: "this.#log.append({ hardState: entries.length === 0 ? undefined : hardState, entries, ",
    why: "term and vote are written only together with entries",
  },
  {
    name: "new-term-ignored",
    file: "cluster/applier.ts",
    find: "if (entry.term !== this.#store.appliedTerm) this.#context?.onTerm(entry.term);",
    replace: "if (entry.term < this.#store.appliedTerm) this.#context?.onTerm(entry.term);",
    why: "a new leader does not begin its duties",
  },
  {
    name: "earlier-run-responds",
    file: "cluster/replica.ts",
    find: "if (origin.node === this.id && origin.epoch === this.epoch)",
    replace: "if (origin.node === this.id && origin.epoch <= this.epoch)",
    why: "a restarted node responds to its requests with entries from before the restart",
  },
];
