/**
 * A dry run is a contract: it has the true keys, and all that the repair cancels, deletes or repeats in a fork.
 */
import { isWorkflowName } from "../case.ts";
import { before, beginning, repeats, type Facts, type Rule } from "../facts.ts";
import { isOpen, isSameRun } from "../history.ts";
import { isWithin, nameOf } from "../program/paths.ts";

export const dryRunRules = {
  "keys-untrue": keysUntrue,
  "fork-unannounced": forkUnannounced,
  "child-unannounced": childUnannounced,
  "dry-run-differs": dryRunDiffers,
} satisfies Record<string, Rule>;

/** If a dry run lists a step, the next call of that step has the same key or a new one, as the dry run has said. */
function* keysUntrue(facts: Facts): Iterable<string> {
  const calls = facts.all("call").filter(({ kind, worker }) => kind !== "credit" && worker !== undefined);
  for (const [first, second] of repeats(calls, ({ path }) => path)) {
    const [verb, ...others] = facts.verbsAt(first.path, first, second).filter(({ dryRun }) => dryRun !== undefined);
    if (verb === undefined || others.length > 0 || verb.verb === "fork") continue;
    // An operator can retry a child that its caller has replaced. The dry run is then about the earlier child.
    if (first.run !== second.run && verb.run.ID === second.run) continue;
    // A forced repair lets a replaced child or task work beside its successor, so the same key may be an older one.
    const keys = before(calls, second).some(({ key }) => key === second.key) ? "same" : "new";
    const listings = facts.listings(verb, first.path).filter(({ Kind }) => Kind === "step");
    if (listings.length > 0 && !listings.some(({ Keys }) => Keys === keys))
      yield `${first.path} executes again with ${keys} keys, but the dry run of the ${verb.verb} has said the opposite`;
  }
}

/** A fork repeats a charge of its original only if its dry run has listed that with a new key. */
function* forkUnannounced(facts: Facts): Iterable<string> {
  for (const verb of facts.verbs) {
    const { copy, run } = verb;
    if (copy === undefined) continue;
    for (const charge of facts.all("charged").filter(({ path }) => isWithin(path, copy))) {
      const original = charge.path.replace(copy, run.path);
      const repeated = before(facts.all("charged"), verb).findLast(({ path }) => path === original);
      if (repeated === undefined) continue;
      // Work that an earlier repair has dropped is no longer a part of the original.
      // A message or a child can have its effect after the repair that has dropped it.
      const since = repeated.kind === "credit" || repeated.run !== run.ID ? beginning : repeated;
      const earlier = facts.verbsAt(original, since, verb).filter((one) => one.verb !== "fork");
      if ([...earlier, verb].some((one) => facts.announcesNewKey(one, original))) continue;
      const isLaterRepair = facts.verbsAt(copy, verb, charge).some((later) => isWithin(later.run.path, copy));
      if (!isLaterRepair) yield `${charge.path} repeats ${original}, but the dry run of the fork has not listed that`;
    }
  }
}

/** A repair replaces an open child only if that is in `Cancelled`, and deletes a child only if that is in `Deleted`. */
function* childUnannounced(facts: Facts): Iterable<string> {
  for (const verb of facts.verbs) {
    const after = facts.all("look").find(({ index }) => index > verb.index);
    if (verb.dryRun === undefined || verb.verb === "fork" || after === undefined) continue;
    const { Cancelled = [], Deleted = [] } = verb.dryRun;
    const children = facts
      .runsBefore(verb)
      .filter(({ Parent, Type }) => Parent === verb.run.ID && isWorkflowName(Type));
    for (const child of children) {
      const isGone = !after.runs.some((run) => isSameRun(run, child));
      if (isGone && !Deleted.includes(child.ID))
        yield `the ${verb.verb} deletes ${child.ID}, but its dry run does not say so`;
      const hasSuccessor = after.runs.some(
        ({ path, CreatedAt, ID }) => path === child.path && ID !== child.ID && CreatedAt >= verb.atMs,
      );
      // A child with an ID from the code continues.
      const isReplaced = isOpen(child) && hasSuccessor && nameOf(child.path).startsWith("call");
      // An operator can force the repair of a child that has a successor already. Its parent no longer owns that child.
      const wasReplaced = children.some(({ path, CreatedAt }) => path === child.path && CreatedAt > child.CreatedAt);
      const isRevived = wasReplaced && facts.isForced(child.path, beginning, verb);
      if (isReplaced && !isRevived && !Cancelled.includes(child.ID))
        yield `the ${verb.verb} replaces the open ${child.ID}, but its dry run does not cancel that`;
    }
  }
}

/** What a dry run has accepted is not refused a moment later. */
function* dryRunDiffers(facts: Facts): Iterable<string> {
  for (const { verb, run, dryRun, refusal } of facts.all("verb"))
    if (dryRun !== undefined && refusal !== undefined)
      yield `the ${verb} of ${run.ID} is refused after its dry run was accepted: ${refusal.message}`;
}
