/**
 * One case of the ledger on a cluster that runs by itself. Each look waits until the runs of the case are at rest.
 */
import type { Client, RunSummaryOut } from "slct/client";
import type { Workflow } from "slct/sdk";
import { Bank } from "../../ledger/bank.ts";
import type { Case } from "../../ledger/case.ts";
import { approve, tell } from "../../ledger/customers.ts";
import { History, isOpen, type Output, type Run, type WorkerInfo } from "../../ledger/history.ts";
import { Observer, withPaths } from "../../ledger/observer.ts";
import type { Outcome, Venue } from "../../ledger/stage.ts";
import type { Input } from "../../ledger/program/statements.ts";
import { seedOf } from "./cases.ts";
import { ledgerDefinitions, nowhere } from "./workflows.ts";

export interface Surroundings {
  /** A restore replaces the client. */
  readonly client: () => Client;
  readonly now: () => number;
  readonly pause: (ms: number) => Promise<unknown>;
}

const lookEveryMs = 100;
const restWithinMs = 120_000;
const [main] = ledgerDefinitions(nowhere).workflows;

export class LiveVenue implements Venue {
  readonly played: Case;
  readonly history: History;
  readonly bank: Bank;
  readonly main = main as Workflow<Input, Output>;
  readonly fleet = { version: 1 };
  /** This has no effect, because the kills of nodes lose responses. */
  losesResponse = false;
  readonly #around: Surroundings;
  readonly #observer: Observer;
  readonly #begunMs: number;
  /** What workers have reported before this index of the history is stored. */
  #restIndex = 0;
  #versionsAtRest: string | undefined;
  #numbers = 0;

  constructor(played: Case, around: Surroundings) {
    this.played = played;
    this.history = new History(around.now);
    this.bank = new Bank(this.history);
    this.#around = around;
    this.#observer = new Observer(this.history);
    this.#begunMs = around.now();
  }

  get client(): Client {
    return this.#around.client();
  }

  nextNumber(): number {
    return ++this.#numbers;
  }

  outcomeOf<T>(call: Promise<T>): Promise<Outcome<T>> {
    return call.then(
      (value) => ({ value }),
      (error: Error) => ({ error }),
    );
  }

  /** A list is no snapshot, so the runs are at rest only if two lists agree. */
  async look(): Promise<readonly Run[]> {
    const dueMs = this.#around.now() + restWithinMs;
    let earlier = this.#versionsAtRest;
    for (;;) {
      const runs = await this.#list();
      const versions = versionsOf(runs);
      if (versions === earlier && runs.every(isAtRest)) {
        this.#versionsAtRest = versions;
        this.#restIndex = this.history.events.length;
        return this.#observer.record(this.client, runs);
      }
      if (this.#around.now() > dueMs) throw new Error(`the runs do not come to rest: ${JSON.stringify(runs)}`);
      earlier = versions;
      await this.#around.pause(lookEveryMs);
    }
  }

  /** The runs get signals and approvals until these change nothing. Each program ends after a few rounds. */
  async letRunsContinue(): Promise<void> {
    let earlier: string | undefined;
    for (;;) {
      const runs = await this.look();
      if (!runs.some(isOpen) || versionsOf(runs) === earlier) return;
      earlier = versionsOf(runs);
      for (const number of runs.filter(isOpen).keys()) await tell(this, number, 2);
      await approve(this);
    }
  }

  awaitFailure(): Promise<void> {
    return this.letRunsContinue();
  }

  /** The rules take the report of a living worker as stored. So the doubtful reports of this worker become notes. */
  doubt(worker: WorkerInfo): void {
    const { events } = this.history;
    for (const event of events.slice(this.#restIndex)) {
      if (event.is === "call" || !("path" in event && "worker" in event) || event.worker !== worker) continue;
      const { index, atMs } = event;
      events[index] = { is: "note", text: `${worker.name} may not have stored ${event.path}`, index, atMs };
    }
  }

  async #list(): Promise<Run[]> {
    const listed: RunSummaryOut[] = [];
    let cursor: string | undefined;
    do {
      const page = await this.client.listRuns({ since: this.#begunMs, limit: 1000, ...(cursor && { cursor }) });
      listed.push(...page.Runs);
      cursor = page.Cursor ?? undefined;
    } while (cursor);
    return withPaths(listed).filter(({ path }) => seedOf(path) === this.played.seed);
  }
}

function versionsOf(runs: readonly Run[]): string {
  return runs.map(({ ID, Version }) => `${ID} ${Version}`).join();
}

function isAtRest({ Status, Problem }: Run): boolean {
  return Status !== "pending" && Status !== "running" && Problem?.Code !== "retrying";
}
