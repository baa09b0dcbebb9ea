/**
 * Bugs in the processing of requests: proposals, the leader's intake, waits, timers.
 */
import type { Bug } from "./bug.ts";

export const shellBugs: readonly Bug[] = [
  {
    name: "repetitions-accepted",
    file: "cluster/requests/intake.ts",
    find: "const repeated = batch.filter(({ seq }) => seq <= source.decided);",
    replace: "const repeated = batch.filter(({ seq }) => seq < 0);",
    why: "a command that was sent twice is applied twice (Redis-Raft #13)",
  },
  {
    name: "no-term-fence",
    file: "cluster/requests/intake.ts",
    find: 'if (raft.role !== "leader" || raft.term !== term) {',
    replace: 'if (raft.role !== "leader") {',
    why: "a command that was sent for one term is proposed in another (NATS TestNRGTermFencedProposals)",
  },
  {
    name: "sent-again-too-soon",
    file: "cluster/requests/proposals.ts",
    find: "if (this.#undecided === 0 || this.#target.term >= term) return;",
    replace: "if (this.#undecided === 0) return;",
    why: "a command is sent again when its own term begins, not only after that has ended",
  },
  {
    name: "any-copy-refused",
    file: "cluster/requests/proposals.ts",
    find: "else if (--proposal.copies === 0) this.#unsend(proposal);",
    replace: "else if (--proposal.copies >= 0) this.#unsend(proposal);",
    why: "one refused copy of two counts as the refusal of both",
  },
  {
    name: "unknown-end-reported-as-refusal",
    file: "cluster/requests/proposals.ts",
    find: "proposal.sentTerm === 0 ? noLeader() : unknown()",
    replace: "proposal.sentTerm >= 0 ? noLeader() : unknown()",
    why: "a client is told that its request was not applied, although it may have been",
  },
  {
    name: "timers-in-first-term-only",
    file: "cluster/members/leader-duties.ts",
    find: "    this.#configure();\n    timers.start();",
    replace: "    this.#configure();\n    if (term < 2) timers.start();",
    why: "only the leader of the first term fires timers",
  },
  {
    name: "timers-stop-after-failure",
    file: "cluster/deadlines/expiry.ts",
    find: "this.#rest = time.after(restMs, () => this.#resume());",
    replace: "this.#rest = time.after(restMs, () => undefined);",
    why: "after one failed proposal, no timer fires in this term",
  },
  {
    name: "wait-not-withdrawn",
    file: "cluster/requests/waits.ts",
    find: "return this.#withdraw(parked);",
    replace: "return { index, outcome };",
    why: "a request that timed out is not removed from the log, and its later result is lost",
  },
  {
    name: "failed-wait-not-removed",
    file: "cluster/requests/waits.ts",
    find: "if (!isUntouched(error)) this.#leave(ref);",
    replace: "if (isUntouched(error)) this.#leave(ref);",
    why: "a waiting request whose end is unknown is not removed from the log",
  },
  {
    name: "unknown-end-reported-as-empty",
    file: "cluster/requests/waits.ts",
    find: "if (withdrawnIndex === undefined && wait.dropped === undefined && !delivers) throw unknownEnd();",
    replace: "if (withdrawnIndex !== undefined && wait.dropped === undefined && !delivers) throw unknownEnd();",
    why: "a receive is told that there was no value, although it may get one",
  },
  {
    name: "read-before-applied",
    file: "cluster/requests/reads.ts",
    find: "if (index <= this.#options.applied()) read.resolve();",
    replace: "if (index >= 0) read.resolve();",
    why: "a read is served before its index is applied",
  },
  {
    name: "old-waits-not-removed",
    file: "cluster/requests/requests.ts",
    find: 'context.submit({ kind: "forget", node: config.id, epoch })',
    replace: 'context.submit({ kind: "forget", node: config.id, epoch: 0 })',
    why: "waiting requests from before a restart take values that others wait for",
  },
];
