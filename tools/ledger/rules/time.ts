/**
 * The clock of a run is true, its deadlines are fair, and its timeout ends it.
 */
import { limitMs } from "../../../sdk/values/duration.ts";
import { isWorkflowName, statementsIn, workflowNames } from "../case.ts";
import { before, beginning, repeats, type Facts, type Rule } from "../facts.ts";
import { isSameRun, lastOfEach, type EventOf } from "../history.ts";
import { isWithin, runOf } from "../program/paths.ts";

export const timeRules = {
  "clock-jumps": clockJumps,
  "clock-stands": clockStands,
  "deadline-early": deadlineEarly,
  "deadline-wins": deadlineWins,
  "interruption-ignored": interruptionIgnored,
} satisfies Record<string, Rule>;

/** A replay sees the time of the first execution. Only a repair, or a bug that has kept it from being stored, gives another one. */
function* clockJumps(facts: Facts): Iterable<string> {
  for (const [first, second] of repeats(facts.stored("time"), ({ run, path, after }) => `${run} ${path} ${after}`)) {
    const isBroken = facts.all("bug").some(({ run, atMs }) => run === first.run && atMs === first.atMs);
    const verbs = facts.verbsAt(first.path, beginning, second);
    const isRepaired = verbs.some(
      ({ index, atMs }) => index > first.index || (first.nowMs <= atMs && atMs <= second.nowMs),
    );
    if (first.nowMs === second.nowMs || isBroken || isRepaired) continue;
    yield `the clock at ${first.path} has moved by ${second.nowMs - first.nowMs} ms in a replay`;
  }
}

/** After a step, the clock is between the charge of that step and the present. */
function* clockStands(facts: Facts): Iterable<string> {
  for (const { path, after, nowMs, atMs } of facts.all("time")) {
    const charge = facts.all("charged").find(({ receipt }) => receipt === after);
    if (charge === undefined) continue;
    if (nowMs < charge.atMs || nowMs > atMs)
      yield `the clock after ${path} is ${nowMs - charge.atMs} ms after its charge`;
  }
}

/** The approver has the whole time from the first mail of a quote. */
function* deadlineEarly(facts: Facts): Iterable<string> {
  const statements = workflowNames.flatMap((name) => statementsIn(facts.program[name]?.body ?? []));
  const shortestMs = Math.min(...statements.flatMap((one) => (one.kind === "approval" ? limitMs(one.time) : [])));
  for (const late of lateWaits(facts, "approval")) {
    const mails = before(facts.all("call"), late).filter(({ path, mail }) => mail && path === late.path);
    // A child with a drawn ID can wait next to its successor, which has the same path and its own quote.
    const last = mails.findLast(({ run }) => run === late.run) ?? mails.at(-1);
    const first = mails.find(({ mail }) => mail?.quote === last?.mail?.quote);
    if (first && late.atMs - first.atMs < shortestMs)
      yield `${late.path} expires ${late.atMs - first.atMs} ms after its mail`;
  }
}

/** A timer does not win against a signal or an approval that has come before its time. A repair may take those away. */
function* deadlineWins(facts: Facts): Iterable<string> {
  const isUntouched = (late: EventOf<"wait">) => facts.verbsAt(late.path, beginning, late).length === 0;
  for (const late of lateWaits(facts, "approval").filter(isUntouched))
    if (before(facts.all("approved"), late).some(({ path, atMs }) => path === late.path && atMs < late.dueMs))
      yield `${late.path} expires, although it was approved in time`;
  const readings = [...facts.all("wait"), ...facts.all("booked")];
  for (const late of lateWaits(facts, "signal").filter(isUntouched))
    for (const { run, value, atMs } of before(facts.all("told"), late)) {
      const isTaken = readings.some((one) => one.value === value && one.atMs <= late.atMs);
      if (run.ID === late.run && run.path === runOf(late.path) && atMs < late.dueMs && !isTaken)
        yield `${late.path} expires, although "${value}" has come in time`;
    }
}

function lateWaits(facts: Facts, kind: EventOf<"wait">["kind"]): EventOf<"wait">[] {
  return facts.stored("wait").filter((wait) => wait.kind === kind && wait.value === undefined);
}

/**
 * Two hours after the story, no run is still paused by its code if it has a timeout, or if its last verb was a cancellation.
 * A repair of a run above it counts as such a verb, because it continues a child that has ended as cancelled.
 * A run with an unfinished scope that ignores a cancellation stays paused, because only corrected code can finish that scope.
 */
function* interruptionIgnored(facts: Facts): Iterable<string> {
  for (const fixed of facts.all("all fixed"))
    for (const run of facts.runsBefore(fixed)) {
      if (run.Problem?.Code !== "bug" && run.Problem?.Code !== "code_changed") continue;
      const shields = before(facts.all("shield"), fixed).filter((shield) => shield.run === run.ID);
      if (lastOfEach(shields, ({ path }) => path).some(({ isDone }) => !isDone)) continue;
      const isRepairAbove = (verb: Facts["verbs"][number]) =>
        (verb.verb === "retry" || verb.verb === "reset") && isWithin(run.path, verb.run.path);
      const lastVerb = before(facts.verbs, fixed).findLast((verb) => isSameRun(verb.run, run) || isRepairAbove(verb));
      const hasTimeout = isWorkflowName(run.Type) && facts.program[run.Type]?.timeout !== undefined;
      if (hasTimeout || lastVerb?.verb === "cancel") yield `${run.ID} is still paused long after its interruption`;
    }
}
