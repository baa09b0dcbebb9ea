/**
 * Executes an offer as workflow code: sends and receives at the channels that all runs and clients share.
 */
import type { Case as SelectCase } from "../../../sdk/client.ts";
import type { Awaiting, channel, WorkflowContext } from "../../../sdk/sdk.ts";
import { limitMs } from "../../../sdk/values/duration.ts";
import type { OfferCase, StatementOf } from "../case.ts";
import type { Report } from "../history.ts";
import { valueOf } from "./paths.ts";

type Offer = StatementOf<"offer">;

/** What an offer needs of the code around it. */
export interface Counter {
  readonly path: string;
  readonly version: number;
  readonly hasBug: boolean;
  readonly isInLoop: boolean;
  readonly channel: typeof channel;
  readonly report: (report: Report) => void;
  readonly book: (value: string, p: WorkflowContext) => Promise<unknown>;
}

/** The result of a select, whose cases are only known at run time. */
interface Fired {
  readonly tag: string;
  readonly ok: boolean;
  readonly value?: unknown;
  readonly error?: unknown;
  readonly from?: string | null;
  readonly receiver?: Awaiting<string | null>;
}

/** The case that has fired. It is `late` for the timer, and undefined if nothing is left to do. */
type Outcome = { readonly one: OfferCase; readonly fired: Fired } | "late" | undefined;

const refusing = {
  "~standard": { version: 1, vendor: "ledger", validate: () => ({ issues: [{ message: "a field is missing" }] }) },
} as const;

export async function offer(statement: Offer, p: WorkflowContext, counter: Counter): Promise<null> {
  const cases = casesOf(statement, counter);
  const sides = cases.map(({ op, chan }) => ({ op, chan }));
  const wait = { timeout: inScope, branches: inBranches, select: inOneSelect }[statement.idiom ?? "select"];
  let outcome: Outcome;
  counter.report({ is: "offered", sides });
  try {
    outcome = await wait({ ...statement, cases }, p, counter);
  } catch (error) {
    // Any other error ends only this execution of the code, and says nothing about the offer.
    if (codeOf(error) === "cancelled" || codeOf(error) === "timeout") counter.report({ is: "withdrawn", sides });
    if (codeOf(error) !== "closed") throw error;
  }
  counter.report({ is: "withdrawn", sides, isLate: outcome === "late" });
  await use(outcome, statement.time, p, counter);
  return null;
}

/** A deployment cannot add a branch, and can rename a channel only in a loop. */
function casesOf({ cases, idiom }: Offer, { version, isInLoop }: Counter): OfferCase[] {
  if (idiom === "branches") return [...cases];
  if (version === 1) return cases.filter(({ isAdded }) => !isAdded);
  return cases.map((one) => ({ ...one, chan: (isInLoop && one.renamedTo) || one.chan }));
}

async function use(outcome: Outcome, time: Offer["time"], p: WorkflowContext, counter: Counter): Promise<void> {
  const { path, report, book } = counter;
  if (outcome === undefined || outcome === "late" || !outcome.fired.ok) return;
  const { op, chan } = outcome.one;
  const value = op === "send" ? valueOf(path, chan) : (outcome.fired.value as string);
  const { from, receiver } = outcome.fired;
  report({ is: "met", op, chan, value, party: from === null ? "client" : from });
  if (op === "recv") await book(value, p);
  if (receiver === undefined) return;
  const dueMs = p.now() + limitMs(time);
  const receipt = await p.select({ receiver, late: p.after(time) });
  if (receipt.tag === "late") report({ is: "receipt", value, dueMs });
  else report({ is: "receipt", value, dueMs, party: receipt.ok ? (receipt.value ?? "client") : codeOf(receipt.error) });
}

async function inOneSelect(statement: Offer, p: WorkflowContext, counter: Counter): Promise<Outcome> {
  for (;;) {
    const others = { late: p.after(statement.time), ...(statement.hears && { note: p.inbox("note") }) };
    const fired = await select(statement.cases, others, p, counter);
    if (fired.tag !== "note") return outcomeOf(statement.cases, fired);
    const value = fired.value as string;
    await p.step("book", ({ idempotencyKey: key }) => counter.report({ is: "booked", value, key }));
  }
}

async function inScope({ cases, time }: Offer, p: WorkflowContext, counter: Counter): Promise<Outcome> {
  if (cases.length === 0) return undefined;
  const dueMs = p.now() + limitMs(time);
  try {
    return outcomeOf(cases, await p.scope((p) => select(cases, {}, p, counter), { timeout: time }));
  } catch (error) {
    // An earlier timeout belongs to a scope further out, or to the run.
    if (codeOf(error) === "timeout" && p.now() >= dueMs) return "late";
    throw error;
  }
}

async function inBranches({ cases, time, sleep }: Offer, p: WorkflowContext, counter: Counter): Promise<Outcome> {
  const branchOf = (one: OfferCase) =>
    p.go(async (p): Promise<Outcome> => {
      const outcome = outcomeOf([one], await select([one], {}, p, counter));
      if (sleep === undefined) return outcome;
      await use(outcome, time, p, counter);
      await p.sleep(sleep);
      return undefined;
    });
  const branches = Object.fromEntries(
    cases.filter(({ isPlain }) => !isPlain).map((one) => [`go ${tagOf(one)}`, branchOf(one)]),
  );
  const plain = cases.filter(({ isPlain }) => isPlain);
  const fired = await select(plain, { ...branches, late: p.after(time) }, p, counter);
  if (!Object.hasOwn(branches, fired.tag)) return outcomeOf(plain, fired);
  if (!fired.ok) throw fired.error;
  return fired.value as Outcome;
}

function select(cases: readonly OfferCase[], others: object, p: WorkflowContext, counter: Counter): Promise<Fired> {
  const { path, hasBug, channel } = counter;
  const caseOf = ({ op, chan, isStrict, hasReceipt }: OfferCase): SelectCase<unknown> => {
    if (op === "recv") return p.recv(isStrict && hasBug ? channel(chan, refusing) : chan);
    return hasReceipt ? p.send(chan, valueOf(path, chan), { receipt: true }) : p.send(chan, valueOf(path, chan));
  };
  return p.select({
    ...Object.fromEntries(cases.map((one) => [tagOf(one), caseOf(one)])),
    ...others,
  }) as Promise<Fired>;
}

function outcomeOf(cases: readonly OfferCase[], fired: Fired): Outcome {
  const one = cases.find((one) => tagOf(one) === fired.tag);
  return one ? { one, fired } : "late";
}

function tagOf({ op, chan }: OfferCase): string {
  return `${op} ${chan}`;
}

function codeOf(error: unknown): string | undefined {
  return (error as { code?: string }).code;
}
