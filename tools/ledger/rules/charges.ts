/**
 * No work is repeated unless a dry run has said so, and no run relies on work that is compensated.
 */
import { limitMs } from "../../../sdk/values/duration.ts";
import { isWorkflowName } from "../case.ts";
import { before, beginning, between, leavesOf, repeats, type Facts, type Rule } from "../facts.ts";
import type { EventOf, Run } from "../history.ts";
import { hasDrawnId, hasFixedId, isWithin, pathOfReceipt, rootOf, runOf } from "../program/paths.ts";

const retentionMs = 7 * 86_400_000;

export const chargeRules = {
  "charged-twice": (facts) => unannouncedRepeats(facts, ["charge", "bill"]),
  "message-twice": (facts) => unannouncedRepeats(facts, ["credit"]),
  "step-repeated": stepRepeated,
  "once-repeated": onceRepeated,
  "key-shared": keyShared,
  "charge-undone": chargeCompensated,
  "deposit-missing": depositMissing,
  "cancel-ignored": cancelIgnored,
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
 * whether it has had its effect, so the operator must also have given `force`. It gets a new key only if the operator has
 * accepted that, has named a step, or retries a run that has compensated.
 */
function* onceRepeated(facts: Facts): Iterable<string> {
  const calls = stepCalls(facts).filter(({ once }) => once);
  for (const [first, second] of repeats(calls, ({ path }) => path)) {
    const { path } = first;
    if (first.key !== second.key) {
      if (first.run === second.run && !mayRenewKey(facts, first, second))
        yield `${path} has attempts: 1, and a plain repair gives it a new key`;
      continue;
    }
    const listings = between(facts.verbs, first, second).flatMap((verb) => facts.listings(verb, path));
    if (listings.length === 0) yield `${path} has attempts: 1 and executes again, but no dry run has listed it`;
    const isAborted =
      first.worker?.diedAtMs === undefined && !facts.all("response").some(({ call }) => call === first.index);
    if (isAborted && !facts.isForced(path, first, second))
      yield `${path} has attempts: 1, was aborted, and executes again without force`;
  }
}

function mayRenewKey(facts: Facts, first: EventOf<"call">, second: EventOf<"call">): boolean {
  // An ID from the code stops a second start only while the run with that ID is retained.
  if (second.atMs - first.atMs >= retentionMs) return true;
  const hasCompensated = before(facts.all("call"), second).some(({ kind }) => kind === "refund");
  const verbs = facts.verbsAt(first.path, beginning, second);
  return hasCompensated || verbs.some((verb) => verb.options.force || verb.options.accept || namesStep(verb));
}

function namesStep({ verb, options }: Facts["verbs"][number]): boolean {
  return verb === "fork" || (verb !== "settle" && options.from !== undefined);
}

/**
 * A `try` does not ship after its `catch` or `finally` has refunded its deposit, unless a dry run has
 * listed that refund, and the operator has set it aside or has named a step before it.
 */
function* depositMissing(facts: Facts): Iterable<string> {
  for (const end of facts.all("call").filter(({ reliesOn }) => reliesOn !== undefined)) {
    const calls = before(facts.all("call"), end).filter(({ run }) => run === end.run);
    // After a crash, a worker repeats the steps whose results were not stored.
    if (calls.some(({ key }) => key === end.key)) continue;
    const release = calls.findLast(({ releases }) => releases === end.reliesOn);
    if (release === undefined || facts.isForced(end.path, release, end)) continue;
    const isAccepted = (verb: Facts["verbs"][number]) =>
      facts.setAside(verb, release.path).length > 0 || (namesStep(verb) && facts.announcesNewKey(verb, release.path));
    if (!facts.verbsAt(end.path, release, end).some(isAccepted))
      yield `${end.path} executes although ${release.path} has refunded its deposit`;
  }
}

/** The code lets `cancelled` pass. So a cancelled run begins no step, except to clean up, until somebody repairs it. */
function* cancelIgnored(facts: Facts): Iterable<string> {
  for (const cancel of facts.verbs.filter(({ verb }) => verb === "cancel")) {
    // A run has one interruption, so `cancel` returns false after its timeout: see test/open/cancellations.test.ts.
    const { Type, CreatedAt } = cancel.run;
    const timeout = isWorkflowName(Type) ? facts.program[Type]?.timeout : undefined;
    if (timeout !== undefined && cancel.atMs >= CreatedAt + limitMs(timeout)) continue;
    const own = stepCalls(facts).filter(({ run, path }) => run === cancel.run.ID && runOf(path) === cancel.run.path);
    for (const call of own.filter(({ atMs, outlastsCancel }) => atMs > cancel.atMs && !outlastsCancel)) {
      const isRepaired = facts.verbsAt(call.path, cancel, call).some(({ verb }) => verb !== "cancel");
      if (!isRepaired) yield `${call.path} executes after the cancellation of ${call.run}`;
    }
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
