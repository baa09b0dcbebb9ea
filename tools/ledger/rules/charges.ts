/**
 * No work is repeated unless a dry run has said so, and no run relies on work that is compensated.
 */
import { before, beginning, between, leavesOf, repeats, type Facts, type Rule } from "../facts.js";
import type { EventOf, Run } from "../history.js";
import { hasDrawnId, hasFixedId, isWithin, pathOfReceipt, rootOf } from "../paths.js";

const retentionMs = 7 * 86_400_000;

export const chargeRules = {
  "charged-twice": (facts) => unannouncedRepeats(facts, ["charge", "bill"]),
  "message-twice": (facts) => unannouncedRepeats(facts, ["credit"]),
  "step-repeated": stepRepeated,
  "once-repeated": onceRepeated,
  "key-shared": keyShared,
  "charge-undone": chargeCompensated,
  "uuid-shared": uuidShared,
  "change-repeated": changeRepeated,
} satisfies Record<string, Rule>;

/** A replay gets the result that the step has returned, and not what the code has made of it. */
function* changeRepeated(facts: Facts): Iterable<string> {
  for (const { path, length } of facts.all("changed"))
    if (length !== 1) yield `the change at ${path} is applied ${length} times`;
}

/**
 * Each further charge at a path needs its own dry run that has announced a new key, even if the earlier charge is refunded.
 * A child, an activity or an object can make its first charge after that dry run, because it works on its own.
 */
function* unannouncedRepeats(facts: Facts, kinds: readonly EventOf<"charged">["kind"][]): Iterable<string> {
  const charges = facts.all("charged").filter(({ kind }) => kinds.includes(kind));
  for (const [first, second] of repeats(charges, ({ path }) => path)) {
    const { path } = first;
    // An ID from the code stops a second start only while the run with that ID is retained.
    if ((hasFixedId(path) || hasDrawnId(path)) && second.atMs - first.atMs >= retentionMs) continue;
    const verbs = before(facts.verbs, second).filter((verb) => verb.verb !== "fork" || hasFixedId(path));
    const announcements = verbs.filter(
      (verb) => facts.announcesNewKey(verb, path) || revivesReplaced(facts, verb, path),
    );
    const earlier = before(charges, second).filter((charge) => charge.path === path);
    const isOwnStep = first.kind === "charge" && first.run === second.run && !hasFixedId(path);
    const isInTime = !isOwnStep || between(announcements, first, second).length > 0;
    if (announcements.length < earlier.length || !isInTime)
      yield `${path} is charged again, and no dry run has announced a new key`;
  }
}

/** The repair of a child that has a successor is refused, because both would do the work. `force` accepts just that. */
function revivesReplaced(facts: Facts, verb: Facts["verbs"][number], path: string): boolean {
  const { run, options } = verb;
  const isSuccessor = (other: Run) =>
    other.path === run.path && other.ID !== run.ID && other.CreatedAt >= run.CreatedAt;
  return options.force === true && isWithin(path, run.path) && facts.runsBefore(verb).some(isSuccessor);
}

/** A step whose result is stored executes again only if a dry run has listed it, or work around it with new keys. */
function* stepRepeated(facts: Facts): Iterable<string> {
  for (const [first, second] of repeats(stepCalls(facts), ({ path }) => path)) {
    const hasFinished = between(facts.stored("result"), first, second).some(({ receipt }) => receipt === first.receipt);
    // With another key it is charged again, which has its own rule.
    if (!hasFinished || first.key !== second.key) continue;
    const listings = between(facts.verbs, first, second).flatMap((verb) => facts.listings(verb, first.path));
    if (!listings.some(({ Kind }) => Kind === "step"))
      yield `${first.path} has finished and executes again, but no dry run has listed it`;
  }
}

/**
 * A step with `attempts: 1` executes again only after a dry run has listed it. If it was aborted and keeps its key, nobody knows
 * whether it has had its effect, so the operator must also have given `force`.
 */
function* onceRepeated(facts: Facts): Iterable<string> {
  const calls = stepCalls(facts).filter(({ once }) => once);
  for (const [first, second] of repeats(calls, ({ path }) => path)) {
    const { path } = first;
    if (first.key !== second.key) continue;
    const listings = between(facts.verbs, first, second).flatMap((verb) => facts.listings(verb, path));
    if (listings.length === 0) yield `${path} has attempts: 1 and executes again, but no dry run has listed it`;
    const isAborted =
      first.worker?.diedAtMs === undefined && !facts.all("response").some(({ call }) => call === first.index);
    if (isAborted && !facts.isForced(path, first, second))
      yield `${path} has attempts: 1, was aborted, and executes again without force`;
  }
}

function stepCalls(facts: Facts): EventOf<"call">[] {
  return facts.all("call").filter(({ kind, worker }) => kind === "charge" && worker !== undefined);
}

/** Two steps never have the same key. */
function* keyShared(facts: Facts): Iterable<string> {
  for (const [first, second] of repeats(facts.all("call"), ({ key }) => key))
    if (first.path !== second.path) yield `${second.path} has the idempotency key of ${first.path}`;
}

/** The charges in the output of a completed run stand, unless the operator has forced a repair that keeps them. */
function* chargeCompensated(facts: Facts): Iterable<string> {
  for (const done of facts.all("completed")) {
    for (const receipt of leavesOf(done.output).filter((leaf) => typeof leaf === "string")) {
      const refund = facts.refundOf(receipt);
      if (refund === undefined || facts.isForced(receipt, beginning, done) || isCompensatedLater(facts, done, refund))
        continue;
      yield `${done.run.ID} has completed with the charge ${receipt}, which is refunded`;
    }
  }
}

/** A result cannot be taken back. So a run is not at fault if the work that it has got or copied is compensated after that. */
function isCompensatedLater(facts: Facts, done: EventOf<"completed">, refund: EventOf<"refunded">): boolean {
  const charged = pathOfReceipt(refund.receipt);
  if (rootOf(charged) !== rootOf(done.run.path)) {
    const fork = facts.verbs.find(({ copy }) => copy === rootOf(done.run.path));
    if (fork === undefined || fork.index < refund.index) return true;
  }
  const reopenings = before(facts.verbs, refund).filter(
    ({ verb, run }) => verb === "reset" && isWithin(charged, run.path),
  );
  return reopenings.some(
    (reset) => reset.index > done.index || (reset.run.path !== done.run.path && reset.run.Status === "completed"),
  );
}

/** A UUID that is drawn after another charge is another one. */
function* uuidShared(facts: Facts): Iterable<string> {
  for (const [first, second] of repeats(facts.stored("draw"), ({ uuid }) => uuid))
    if (first.after !== second.after) yield `the same UUID is drawn after ${first.after} and after ${second.after}`;
}
