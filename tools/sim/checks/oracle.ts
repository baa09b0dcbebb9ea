/**
 * Compares every request of the clients and its response with the log.
 *
 * A response has the index of its entry, and must equal the outcome that the reference computed for that entry. A refused
 * request must not be in the log, and no request may be in it twice. If a request ended without a clear response, it may be
 * in the log or not. The idea is from openraft's oracle.rs.
 */
import type { SlctError } from "../../../protocol/errors.ts";
import type { Origin } from "../../../cluster/codec.ts";
import type { Command } from "../../../select/command.ts";
import type { Effect, StateDelivery, Outcome } from "../../../select/outcome.ts";
import type { Committed } from "../../../cluster/node.ts";
import type { Index, NodeId } from "../../../raft/types.ts";
import { equal } from "./equal.ts";
import { canon } from "../model/verdict.ts";
import type { Reference, Replayed } from "./reference.ts";
import { check, Violation } from "./violation.ts";

/** One command that a client sent through one node. */
export interface Attempt {
  readonly origin: Origin;
  readonly command: Command;
  /** The last committed entry when the command was sent. The entry of the command must be later. */
  readonly after: Index;
  /** Index of the command's entry; undefined while it is not committed. */
  index: Index | undefined;
  end: "open" | "responded" | "untouched" | "unknown";
}

export class Oracle {
  readonly #reference: Reference;
  readonly #attempts = new Map<string, Attempt>();
  /** Index of each committed command, also of those that nodes send themselves. None may be committed twice. */
  readonly #committed = new Map<string, Index>();
  /**
   * Waiting requests by their refs: those that got a result, with its index, and those that were served without one.
   */
  readonly #served = new Map<string, Index>();
  readonly #empty = new Set<string>();
  responded = 0;
  unknown = 0;

  constructor(reference: Reference) {
    this.#reference = reference;
  }

  begin(origin: Origin, command: Command): Attempt {
    const attempt: Attempt = { origin, command, after: this.#reference.index, index: undefined, end: "open" };
    this.#attempts.set(nameOf(origin), attempt);
    return attempt;
  }

  /** Called for each entry when it is committed. */
  onCommitted({ index, command: entry }: Replayed): void {
    if (entry === undefined) return;
    for (const effect of entry.applied.effects) if (effect.kind === "answered") this.#onServed(effect.holders, index);
    const name = nameOf(entry.origin);
    const before = this.#committed.get(name);
    check(before === undefined, "a command is committed once", `${name} at ${before} and ${index}`);
    this.#committed.set(name, index);
    const attempt = this.#attempts.get(name);
    if (attempt === undefined) return;
    attempt.index = index;
    if (!equal(entry.command, attempt.command))
      throw new Violation("a command is what was sent", `${canon(entry.command)} for ${canon(attempt.command)}`);
    check(attempt.end !== "untouched", "refused means nothing was done", `${name} is committed at ${index}`);
    check(index > attempt.after, "linearizable", `${name} at ${index} began after ${attempt.after} was committed`);
  }

  onResponse(attempt: Attempt, { index, outcome }: Committed): void {
    this.responded += 1;
    attempt.end = "responded";
    check(attempt.index === index, "a response names its entry", `${index}, committed at ${attempt.index}`);
    const known = this.#reference.at(index)?.command?.applied.outcome;
    if (!equal(known, outcome))
      throw new Violation("a response is that of its entry", `${index}: ${canon(outcome)}, replayed ${canon(known)}`);
  }

  /** @param leaseMs the time at which the responding node checked whether leases have ended */
  onWaited(attempt: Attempt, waited: Committed, leaseMs: number): void {
    this.responded += 1;
    attempt.end = "responded";
    const { index, outcome } = waited;
    check(attempt.index !== undefined, "a response names its entry", `${index} to what is not committed`);
    const replayed = this.#reference.at(index)?.command?.applied;
    check(replayed !== undefined, "a response names its entry", `${index} is no command`);
    const problem = problemOf(waited, attempt, {
      own: this.#reference.at(attempt.index)?.command?.applied,
      replayed,
      leaseMs,
    });
    if (problem !== undefined)
      throw new Violation("a response is that of its entry", `${problem}: ${canon(waited)} for ${canon(attempt)}`);
    const isEmpty = outcome.ok && outcome.answer.kind === "parked";
    if (isEmpty && attempt.command.kind === "select") this.#onEmpty(refOf(attempt.command));
  }

  #onServed(holders: readonly Origin[], index: Index): void {
    for (const ref of holders) {
      this.#served.set(nameOf(ref), index);
      check(!this.#empty.has(nameOf(ref)), "told empty, nothing comes", `${nameOf(ref)} is served at ${index}`);
    }
  }

  /** Notes that the request was served without a result. A result that it gets later would be lost. */
  #onEmpty(ref: Origin | undefined): void {
    if (ref === undefined) return;
    const index = this.#served.get(nameOf(ref));
    check(index === undefined, "told empty, nothing comes", `${nameOf(ref)} was served at ${index}`);
    this.#empty.add(nameOf(ref));
  }

  onError(attempt: Attempt, error: SlctError): void {
    const isUntouched = error.code === "no_leader" || error.code === "overloaded";
    if (!isUntouched) {
      this.unknown += 1;
      attempt.end = "unknown";
      return;
    }
    attempt.end = "untouched";
    check(
      attempt.index === undefined,
      "refused means nothing was done",
      `${error.code}, committed at ${attempt.index}`,
    );
  }

  /** Checks a linearizable read of a node that has applied `applied`. `committed` was committed when the read began. */
  onRead(node: NodeId, applied: Index, committed: Index): void {
    this.responded += 1;
    check(applied >= committed, "linearizable", `${node} reads at ${applied}, begun when ${committed} was committed`);
  }
}

type Applied = NonNullable<Replayed["command"]>["applied"];

function problemOf(
  { index, outcome }: Committed,
  attempt: Attempt,
  {
    own,
    replayed,
    leaseMs,
  }: { readonly own: Applied | undefined; readonly replayed: Applied; readonly leaseMs: number },
): string | undefined {
  const isMine = (holders: readonly Origin[]): boolean => holders.some((ref) => equal(ref, refOf(attempt.command)));
  if (outcome.ok && outcome.answer.kind === "parked") {
    if (replayed.effects.some((effect) => takes(effect, isMine, leaseMs))) return "something came";
    return equal(own?.outcome, outcome) ? undefined : "another outcome";
  }
  if (!outcome.ok || index === attempt.index)
    return equal(current(replayed.outcome, leaseMs), outcome) ? undefined : "another outcome";
  const { answer: response } = outcome;
  const found = replayed.effects.some((effect) => {
    if (effect.kind === "answered")
      return isMine(effect.holders) && response.kind === "result" && equal(effect.result, response.result);
    if (effect.kind !== "granted" || response.kind !== "handOuts" || !isMine(effect.demand.holders)) return false;
    const deliveries = effect.deliveries.filter((one) => isCurrent(one, leaseMs));
    return equal(deliveries, response.handOuts);
  });
  return found ? undefined : "not served there";
}

/** A delivery whose lease has ended does not count, because another worker may have the state by now. */
function isCurrent({ state: { lock } }: StateDelivery, leaseMs: number): boolean {
  return lock === undefined || lock.untilMs > leaseMs;
}

/** Removes deliveries whose lease has ended, except from a repeated response: those may be in use already. */
function current(outcome: Outcome, leaseMs: number): Outcome {
  if (!outcome.ok || outcome.answer.kind !== "handOuts" || outcome.repeated === true) return outcome;
  const { answer: response } = outcome;
  return { ...outcome, answer: { ...response, handOuts: response.handOuts.filter((one) => isCurrent(one, leaseMs)) } };
}

/** Whether the effect gives the request something that is still valid. */
function takes(effect: Effect, isMine: (holders: readonly Origin[]) => boolean, leaseMs: number): boolean {
  if (effect.kind === "answered") return isMine(effect.holders);
  return (
    effect.kind === "granted" &&
    isMine(effect.demand.holders) &&
    effect.deliveries.some((one) => isCurrent(one, leaseMs))
  );
}

function refOf(command: Command): Origin | undefined {
  if (command.kind === "demand") return command.ref;
  return "wait" in command ? command.wait?.ref : undefined;
}

function nameOf({ node, epoch, seq }: Origin): string {
  return `${node}.${epoch}.${seq}`;
}
