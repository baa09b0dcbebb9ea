/**
 * What a run has been sent reaches its code once, unless a dry run has said that it is dropped.
 */
import { before, between, leavesOf, repeats, type Facts, type Rule } from "../facts.ts";
import { isSameRun, lastOfEach, type EventOf } from "../history.ts";
import { runOf } from "../program/paths.ts";

export const inputRules = {
  "signal-lost": signalLost,
  "signal-order": signalOrder,
  "input-twice": inputTwice,
  "booked-twice": bookedTwice,
  "answer-untrue": responseUntrue,
  "approval-lost": approvalLost,
  "approval-stale": approvalStale,
} satisfies Record<string, Rule>;

/** A completed run has read each acknowledged signal, or shows it as unread. Even `dropSignals` must list what it drops. */
function* signalLost(facts: Facts): Iterable<string> {
  for (const done of facts.all("completed")) {
    const { run } = done;
    // The output lacks what a `try` has read before its error.
    const waits = before(facts.stored("wait"), done).filter(
      (wait) => wait.run === run.ID && runOf(wait.path) === run.path,
    );
    const read = lastOfEach(waits, ({ path }) => path).map(({ value }) => value);
    const booked = facts.all("booked").map(({ value }) => value);
    const kept = [...read, ...booked, ...inputsOf(done).map(({ input }) => input), ...done.unread];
    for (const told of before(facts.all("told"), done)) {
      if (!isSameRun(told.run, run) || kept.includes(told.value) || facts.isDropped("signal", run.ID, told, done))
        continue;
      yield `"${told.value}" of ${run.ID} is neither read, nor unread, nor dropped by a dry run`;
    }
  }
}

/** A workflow without branches must read signals in the order of their sending, even if a repair has returned them to it. */
function* signalOrder(facts: Facts): Iterable<string> {
  const positionOf = (input: string) => facts.all("told").findIndex(({ value }) => value === input);
  for (const done of facts.all("completed")) {
    const ordered = inputsOf(done).filter(({ input, isOrdered }) => isOrdered && wasTold(facts, input, done));
    for (const [first, second] of repeats(ordered, () => done))
      if (positionOf(first.input) > positionOf(second.input))
        yield `${done.run.ID} has read "${first.input}" before "${second.input}"`;
  }
}

/** No signal and no request is in an output twice, or both there and unread. */
function* inputTwice(facts: Facts): Iterable<string> {
  for (const done of facts.all("completed")) {
    const values = [...inputsOf(done).map(({ input }) => input), ...done.unread];
    for (const [value] of repeats(values, (one) => one)) yield `${done.run.ID} has got ${JSON.stringify(value)} twice`;
  }
}

/** A signal that a stopped branch returns is booked with one key. Only a repair can have it booked again. */
function* bookedTwice(facts: Facts): Iterable<string> {
  for (const [first, second] of repeats(facts.all("booked"), ({ value }) => value))
    if (first.key !== second.key && facts.verbsAt(first.path, first, second).length === 0)
      yield `"${first.value}" is booked with two keys`;
}

/** The caller of a request gets the response to its own question, and is not told that nobody took a request that the code took. */
function* responseUntrue(facts: Facts): Iterable<string> {
  for (const { value, response: response } of facts.all("asked")) {
    if (typeof response === "string" && response !== value) yield `"${value}" gets the response to "${response}"`;
    const isTaken = facts.stored("wait").some((wait) => wait.value === value);
    if (isTaken && (response as { code?: string }).code === "not_ready")
      yield `"${value}" is taken, but its caller is told that it is not`;
  }
}

/** An approval that the code has read stays, unless a dry run has listed its promise as dropped. */
function* approvalLost(facts: Facts): Iterable<string> {
  const waits = facts.stored("wait").filter(({ kind }) => kind === "approval");
  for (const [first, second] of repeats(waits, ({ run, path }) => `${run} ${path}`)) {
    if (
      first.value === undefined ||
      first.value === second.value ||
      facts.isDropped("promise", first.run, first, second)
    )
      continue;
    // A child with a fixed ID that starts again is another run. If retention has deleted it, the dry run lists its start.
    const isReplaced = between(facts.verbs, first, second).some(
      ({ dryRun }) =>
        dryRun?.Deleted?.includes(first.run) ||
        dryRun?.Again.some(({ Kind, Child }) => Kind === "spawn" && Child === first.run),
    );
    if (!isReplaced) yield `the approval at ${first.path} is lost, and no dry run has dropped it`;
  }
}

/** An approval counts only for its own quote. */
function* approvalStale(facts: Facts): Iterable<string> {
  for (const done of facts.all("completed")) {
    for (const leaf of leavesOf(done.output)) {
      if (typeof leaf === "string" || !("quote" in leaf) || leaf.approved === null || leaf.approved === leaf.quote)
        continue;
      yield `the approval of ${leaf.approved} is used for ${leaf.quote}`;
    }
  }
}

function inputsOf({ output }: EventOf<"completed">) {
  return leavesOf(output).flatMap((leaf) => (typeof leaf !== "string" && "input" in leaf ? [leaf] : []));
}

/** An output also has the signals of its children, and that of a fork those of its original. */
function wasTold(facts: Facts, input: string, done: EventOf<"completed">): boolean {
  return facts.all("told").some(({ value, run }) => value === input && isSameRun(run, done.run));
}
