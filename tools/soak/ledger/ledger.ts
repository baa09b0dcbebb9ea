/**
 * Plays cases of the ledger with its operator and its bank, and lets its rules judge their histories.
 * docs/internals/chaos.md says which rules apply in real time.
 */
import { verbs, type Action, type Repair } from "../../ledger/case.ts";
import { approve, tell } from "../../ledger/customers.ts";
import type { History, Run, WorkerInfo } from "../../ledger/history.ts";
import { judge } from "../../ledger/judge.ts";
import { recover, repair } from "../../ledger/operator.ts";
import { needsRecovery } from "../../ledger/play.ts";
import { accountOf } from "../../ledger/report.ts";
import { caseOf, keyOf, seedOf } from "./cases.ts";
import type { Call, Message, Reply } from "./link.ts";
import { LiveVenue, type Surroundings } from "./venue.ts";

export interface LedgerOptions extends Surroundings {
  readonly onViolation: (what: string) => void;
}

export class Ledger {
  /** What the rules have judged. */
  readonly counts: Record<string, number> = {};
  readonly #options: LedgerOptions;
  /** The open cases, by their seeds. */
  readonly #venues = new Map<number, LiveVenue>();

  constructor(options: LedgerOptions) {
    this.#options = options;
  }

  /**
   * @param meanwhile is called in the middle of the story, while the runs are at rest
   * @throws Error with the program and its history, if a rule is broken
   */
  async play(seed: number, meanwhile?: () => Promise<void>): Promise<void> {
    const venue = new LiveVenue(caseOf(seed), this.#options);
    const { played, history } = venue;
    this.#venues.set(seed, venue);
    try {
      await playStory(venue, meanwhile);
      await recoverAll(venue);
    } catch (error) {
      history.add({ is: "escaped", error });
    }
    this.#venues.delete(seed);
    this.#count(history);
    const verdict = new Map(judge(history, played.program));
    // This rule recognizes an aborted step by two events at the same instant, which only virtual time has.
    verdict.delete("retry-refused");
    if (verdict.size > 0) throw new Error(`case ${seed} breaks a rule\n${accountOf(played, history, verdict)}`);
  }

  /** @returns the function that takes the messages of this new worker, and replies to its calls */
  hire(name: string): (message: Message) => Reply | undefined {
    const worker: WorkerInfo = { name, release: "today", version: 1 };
    return (message) => {
      if (message.is === "call") return this.#call(message, worker);
      if (message.is === "lost") for (const venue of this.#venues.values()) venue.doubt(worker);
      if (message.is === "report") {
        const { report, run, path } = message;
        this.#venues.get(seedOf(path))?.history.add({ ...report, run, path, worker });
      }
      return undefined;
    };
  }

  #call({ id, order, key, attempt }: Call, worker: WorkerInfo): Reply {
    const venue = this.#venues.get(seedOf(order.path));
    if (venue === undefined) {
      this.#options.onViolation(`${order.path} calls the bank after the end of its case`);
      return { id };
    }
    const { index, hasFailed, receipt = "done" } = venue.bank.call(order, key, attempt, worker);
    venue.history.add({ is: "response", call: index });
    return hasFailed ? { id } : { id, result: receipt };
  }

  #count(history: History): void {
    const accepted = history.all("verb").filter(({ refusal }) => refusal === undefined);
    const names = [
      ...history.all("charged").map(() => "charges"),
      ...history.all("refunded").map(() => "refunds"),
      ...history.all("told").map(() => "signals"),
      ...history.all("approved").map(() => "approvals"),
      ...accepted.flatMap(({ verb, dryRun }) => (dryRun ? [verb, "dry runs"] : [verb])),
    ];
    for (const name of names) this.counts[name] = (this.counts[name] ?? 0) + 1;
  }
}

async function playStory(venue: LiveVenue, meanwhile?: () => Promise<void>): Promise<void> {
  const { seed, story } = venue.played;
  const key = keyOf(seed);
  await venue.client.start(venue.main, { origin: key, tenant: "x" }, { id: key });
  const middle = Math.ceil(story.length / 2);
  for (const action of story.slice(0, middle)) await act(venue, action);
  if (meanwhile !== undefined) {
    await venue.look();
    venue.history.note("the cluster is restored");
    await meanwhile();
  }
  for (const action of story.slice(middle)) await act(venue, action);
}

/** The soak test has its own starts, crashes and outages, and cannot let days pass. So it skips those actions. */
async function act(venue: LiveVenue, action: Action): Promise<void> {
  if (action.do === "tell") await tell(venue, action.run, action.count ?? 1);
  if (action.do === "approve") await venue.look().then(() => approve(venue));
  if (action.do === "toggle bank") venue.bank.setBroken(!venue.bank.isBroken);
  if (isRepair(action)) await repair(venue, action);
}

function isRepair(action: Action): action is Action & Repair {
  return verbs.some((verb) => verb === action.do);
}

/** The bank is fixed, and the operator repairs each broken run. Children come before their callers. */
async function recoverAll(venue: LiveVenue): Promise<void> {
  await venue.letRunsContinue();
  venue.bank.setBroken(false);
  venue.history.add({ is: "all fixed" });
  const recoveries = new Map<string, number>();
  const recoveriesOf = ({ ID }: Run) => recoveries.get(ID) ?? 0;
  for (;;) {
    const runs = await venue.look();
    const broken = runs.findLast((run) => needsRecovery(run, recoveriesOf(run)));
    if (broken === undefined) return void venue.history.add({ is: "audit", runs, findings: [], isFree: true });
    const tried = recoveriesOf(broken);
    recoveries.set(broken.ID, tried + 1);
    await recover(venue, broken, tried);
    await venue.letRunsContinue();
  }
}
