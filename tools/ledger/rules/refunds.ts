/**
 * A compensation compensates its own work, once, and is never forgotten.
 */
import { numbersOf, statementsIn, type Program } from "../case.ts";
import { before, between, repeats, type Facts, type Rule } from "../facts.ts";
import { isOpen, isSameRun, lastOfEach, owes, type EventOf, type Moment, type Run } from "../history.ts";
import { isInside, isWithin, nameOf, numberOf, pathOfReceipt, runOf } from "../program/paths.ts";

export const refundRules = {
  "refund-foreign": refundForeign,
  "refund-twice": refundTwice,
  "refund-overtaken": refundOvertaken,
  "refund-missing": refundMissing,
  "result-hidden": resultHidden,
  "debt-forgotten": debtForgotten,
  "debt-repeated": debtRepeated,
  "retry-flips": retryFlips,
} satisfies Record<string, Rule>;

/** A run refunds only its own charges. So a fork does not refund those that it has copied. */
function* refundForeign(facts: Facts): Iterable<string> {
  for (const { path, receipt } of facts.all("refunded"))
    if (runOf(path) !== runOf(pathOfReceipt(receipt))) yield `${path} refunds ${receipt} of another run`;
}

/** A charge is refunded once, unless the operator has forced a repair that keeps it. */
function* refundTwice(facts: Facts): Iterable<string> {
  for (const [first, second] of repeats(facts.all("refunded"), ({ receipt, path }) => `${receipt} ${path}`))
    if (!facts.isForced(first.path, first, second)) yield `${first.receipt} is refunded twice`;
}

/** A child that a repair cancels refunds before its successor charges, unless the operator has interfered with that child. */
function* refundOvertaken(facts: Facts): Iterable<string> {
  for (const [first, second] of repeats(facts.all("charged"), ({ path }) => path)) {
    const refund = facts.refundOf(first.receipt);
    if (first.run === second.run || refund === undefined || refund.index < second.index) continue;
    const verbs = between(facts.verbs, first, second);
    const isCancelled = verbs.some(({ dryRun }) => dryRun?.Cancelled?.includes(first.run));
    const isStopped = verbs.some(({ verb, run }) => verb === "terminate" && run.ID === first.run);
    if (isCancelled && !isStopped && !facts.isForced(first.path, first, second))
      yield `a new child charges ${first.path} before the cancelled one has refunded it`;
  }
}

/** A failed or cancelled run has made its refunds, or shows that it owes. */
function* refundMissing(facts: Facts): Iterable<string> {
  const deferred = [...facts.all("call"), ...facts.stored("result")]
    .filter(({ receipt, isDeferred }) => receipt !== undefined && isDeferred)
    .sort((one, other) => one.index - other.index);
  for (const look of facts.all("look")) {
    for (const debt of lastOfEach(before(deferred, look), ({ receipt, run }) => `${receipt} ${run}`)) {
      const path = pathOfReceipt(debt.receipt ?? "");
      const run = look.runs.find(
        (one) => one.ID === debt.run && one.path === runOf(path) && one.CreatedAt <= debt.atMs,
      );
      if (run === undefined || (run.Status !== "failed" && run.Status !== "cancelled") || owes(run)) continue;
      // A worker may report the result of a slow step after a verb has taken the run from it, so the time of the call counts.
      const call = before(facts.all("call"), debt).findLast(({ receipt }) => receipt === debt.receipt);
      const since = debt.is === "call" ? debt : (call ?? debt);
      // A settlement takes the run from its worker, so the result that this worker reports later is never stored.
      // Only the first report counts, because each replay reports the result again.
      const report = between(facts.all("result"), since, debt).find(({ receipt }) => receipt === debt.receipt);
      const isUnstored = between(facts.verbs, since, report ?? debt).some(
        (one) => one.verb === "settle" && one.run.ID === run.ID,
      );
      if (isUnstored) continue;
      if (facts.isRefunded(debt.receipt, look) || isReleased(facts, run, path, since, look)) continue;
      yield `${run.ID} is ${run.Status}, and neither refunds nor owes ${debt.receipt}`;
    }
  }
}

/** Whether the operator has freed the run from the refund of the charge at `path`. */
function isReleased(facts: Facts, run: Run, path: string, debt: Moment, look: Moment): boolean {
  // A `p.defer` before the step of a fork belongs to the original, even if the fork makes the charge again.
  const isFork = facts.verbs.some(({ copy, options }) => copy === run.path && options.from !== undefined);
  // The same holds for one that has executed before a forced repair, as the refusal of that repair has said.
  const refunds = before(facts.all("call"), debt).filter(({ compensates }) => compensates?.path === path);
  const isSpent = refunds.some((refund) => facts.isForced(path, refund, debt));
  if ((isFork || isSpent) && facts.all("call").some((call) => call.path === path && call.isDeferred)) return true;
  // A termination compensates nothing, and neither does a repair that goes back before a charge.
  return between(facts.verbs, debt, look).some(
    (verb) =>
      (verb.verb === "terminate" && verb.run.ID === run.ID) ||
      (verb.verb !== "fork" && facts.announcesNewKey(verb, path)),
  );
}

/**
 * In Python, the code gets the result of each step that has completed. It then registers the refund, which
 * {@link refundMissing} demands. In TypeScript, the same holds for the loser of a race if its run fails later.
 */
function* resultHidden(facts: Facts): Iterable<string> {
  const isPython = facts.program.language !== undefined;
  const inRace = refundableInRace(facts.program);
  // Only the statement `charge` reports its result.
  const charges = facts.all("call").filter(({ path, hasFailed }) => nameOf(path).startsWith("charge") && !hasFailed);
  for (const call of charges) {
    const response = facts.all("response").find((one) => one.call === call.index);
    // A worker that dies at that moment may not have stored the result.
    if (response === undefined || call.worker?.diedAtMs === response.atMs) continue;
    // The result counts only until the end of the run, because a retry can give it to the code without a refund.
    const hasEnded = (run: Run) => run.ID === call.run && !isOpen(run);
    const end = facts.all("look").find(({ index, runs }) => index > response.index && runs.some(hasEnded));
    // A run that owes gets the result when a retry finishes its compensations.
    if (end === undefined || end.runs.some((run) => hasEnded(run) && owes(run))) continue;
    const failsLater = (run: Run) => hasEnded(run) && run.Status === "failed" && (run.EndedAt ?? 0) > response.atMs;
    const isRefundable = inRace.has(numberOf(call.path)) && !isInside("loop", call.path, runOf(call.path));
    if (!isPython && !(isRefundable && end.runs.some(failsLater))) continue;
    // All other verbs may take the run from its worker, whose step then completes for nobody.
    if (facts.verbsAt(call.path, call, end).some(({ verb }) => verb !== "cancel" && verb !== "fork")) continue;
    if (between(facts.all("result"), response, end).some(({ receipt }) => receipt === call.receipt)) continue;
    yield `the step ${call.path} has completed, but ${call.run} ends without ${call.receipt}`;
  }
}

function refundableInRace(program: Program): ReadonlySet<number | undefined> {
  const numbers = numbersOf(program);
  const inside = [...numbers.keys()].flatMap((outer) => (outer.kind === "race" ? statementsIn([outer]) : []));
  // An early compensation needs no result.
  const refundable = inside.filter((one) => one.kind === "charge" && one.compensation && !one.compensation.isEarly);
  return new Set(refundable.map((one) => numbers.get(one)));
}

/** A run that owes does not disappear. */
function* debtForgotten(facts: Facts): Iterable<string> {
  for (const [first, second] of repeats(facts.all("look"), ({ is }) => is)) {
    const gone = first.runs.filter((run) => owes(run) && !second.runs.some((later) => isSameRun(later, run)));
    for (const run of gone)
      for (const { path } of failedRefunds(facts, run, second)) yield `${run.ID} owed ${path}, and is gone`;
  }
}

/** Neither a repair nor a fork repeats a charge whose refund is owed. `force` does not allow it either. */
function* debtRepeated(facts: Facts): Iterable<string> {
  for (const verb of facts.verbs.filter(({ dryRun }) => dryRun !== undefined)) {
    const debtors = facts.runsBefore(verb).filter((run) => owes(run) && isWithin(run.path, verb.run.path));
    for (const debtor of debtors) {
      for (const { compensates } of failedRefunds(facts, debtor, verb)) {
        const path = compensates?.path.replace(verb.run.path, verb.copy ?? verb.run.path);
        const again = facts.all("charged").find((charge) => charge.path === path && charge.index > verb.index);
        if (again === undefined || facts.verbsAt(again.path, verb, again).length > 0) continue;
        if (failedRefunds(facts, debtor, again).some((refund) => refund.compensates?.path === compensates?.path))
          yield `${again.path} is charged although ${debtor.ID} owes the refund of that work`;
      }
    }
  }
}

/** The refunds of this run whose last call before that moment has failed without an effect. */
function failedRefunds(facts: Facts, run: Run, moment: Moment): EventOf<"call">[] {
  const calls = before(facts.all("call"), moment).filter((call) => call.kind === "refund" && call.run === run.ID);
  const own = calls.filter(({ path }) => runOf(path) === run.path);
  return lastOfEach(own, ({ path }) => path).filter(({ hasFailed }) => hasFailed);
}

/** The same command does not refund the first time, and charge again the second time. */
function* retryFlips(facts: Facts): Iterable<string> {
  for (const [first, second] of repeats(facts.verbs, ({ run }) => run.ID)) {
    const arePlain = [first, second].every(({ verb, options }) => verb === "retry" && !options.from && !options.force);
    if (!arePlain || !first.dryRun?.Owed?.includes(first.run.ID) || second.dryRun?.Owed?.includes(first.run.ID))
      continue;
    if (second.dryRun?.Again.some(({ Keys }) => Keys === "new"))
      yield `a retry of ${first.run.ID} has finished a refund, and the same retry then repeats the work`;
  }
}
