/**
 * Limits, rates and schedules hold across crashes and repairs.
 */
import { ratePeriodMs, workflowNames, type WorkflowName } from "../case.js";
import { before, beginning, between, repeats, type Facts, type Rule } from "../facts.js";
import { isOpen, isSameRun, lastOfEach, type EventOf, type Moment } from "../history.js";
import { runOf } from "../paths.js";

export const limitRules = {
  "limit-exceeded": limitExceeded,
  "place-kept": placeKept,
  "rate-exceeded": rateExceeded,
  "schedule-broken": scheduleBroken,
} satisfies Record<string, Rule>;

/** A moment at which a holder was inside a limit. */
interface Presence extends Moment {
  readonly holder: string;
  readonly path: string;
  readonly key: string;
}

/**
 * A holder is inside a limit from its first call of the bank to its last one, unless a verb has come in between.
 * Refunds need no place, because a run that fails frees its places first.
 */
function* limitExceeded(facts: Facts): Iterable<string> {
  const { program } = facts;
  const calls = facts.all("call").filter(({ kind, worker }) => kind !== "refund" && worker !== undefined);
  for (const name of workflowNames) {
    const own = calls.filter(({ kind, run }) => (kind === "charge" || kind === "mail") && run.startsWith(`${name}/`));
    const presences = own.map((call) => ({
      ...call,
      holder: `${call.run} at ${runOf(call.path)}`,
      key: keyOf(facts, name, call.run, call),
    }));
    yield* overlaps(facts, name, program[name]?.concurrency ?? Infinity, presences);
  }
  const inTakes = calls.filter((call) => call.place !== undefined && hasOwnPlace(facts, call));
  yield* overlaps(
    facts,
    "the takes",
    program.places ?? 1,
    inTakes.map((call) => ({ ...call, holder: `${call.run} at ${call.place}`, key: "" })),
  );
  const bills = calls
    .filter(({ kind }) => kind === "bill")
    .flatMap((call) => {
      const answers = facts.all("answer").filter((answer) => answer.call === call.index);
      return [call, ...answers].map(({ index, atMs }) => ({
        index,
        atMs,
        holder: `${call.path} in call ${call.index}`,
        path: call.path,
        key: "",
      }));
    });
  yield* overlaps(facts, "the activity", program.activityLimit ?? Infinity, bills);
}

function* overlaps(facts: Facts, name: string, limit: number, presences: readonly Presence[]): Iterable<string> {
  const stays = [...repeats(presences, ({ holder }) => holder)].filter(
    ([first, second]) => facts.verbsAt(first.path, first, second).length === 0,
  );
  for (const { index, path, key } of presences) {
    const others = stays.filter(([first, second]) => first.key === key && first.index < index && index < second.index);
    const holders = others.map(([{ holder }]) => holder);
    if (holders.length >= limit)
      yield `${path} executes while the limit ${limit} of ${name} is held by ${holders.join(" and ")}`;
  }
}

/**
 * A task that was called before a verb continues, although its caller may have lost the place. And a worker of 0.4.0 lets the
 * code call an activity before it has taken a lost place again.
 */
function hasOwnPlace(facts: Facts, call: EventOf<"call">): boolean {
  if (call.kind !== "bill") return true;
  const task = facts
    .all("look")
    .flatMap(({ runs }) => runs)
    .findLast((run) => run.path === call.path && run.CreatedAt <= call.atMs);
  const verbs = facts.verbsAt(call.path, beginning, call);
  if (facts.hasMetEarlierWorker(call.run)) return verbs.length === 0;
  return verbs.every((verb) => task !== undefined && verb.atMs <= task.CreatedAt);
}

function keyOf(facts: Facts, name: WorkflowName, run: string, moment: Moment): string {
  if (!facts.program[name]?.isKeyed) return "";
  return facts.all("begin").findLast((begin) => begin.run === run && begin.index <= moment.index)?.tenant ?? "";
}

/** When all runs have ended, all places are free. */
function* placeKept(facts: Facts): Iterable<string> {
  if (facts.all("audit").some(({ isFree }) => !isFree))
    yield "all runs have ended, but the limit of the takes is not free";
}

/** No more runs begin within a period than the rate allows. A run that passes it while its worker dies begins at a later time. */
function* rateExceeded(facts: Facts): Iterable<string> {
  const firsts = lastOfEach(facts.all("begin").toReversed(), ({ run, path }) => `${run} ${path}`);
  for (const name of workflowNames) {
    const begins = firsts.filter(({ run, worker, atMs }) => run.startsWith(`${name}/`) && worker.diedAtMs !== atMs);
    for (const last of begins) {
      const key = keyOf(facts, name, last.run, last);
      const earlier = before(begins, last).filter(
        (one) => last.atMs - one.atMs < ratePeriodMs && keyOf(facts, name, one.run, one) === key,
      );
      if (earlier.length >= (facts.program[name]?.rate ?? Infinity))
        yield `${last.run} begins within the period of ${earlier.map(({ run }) => run).join(" and ")}, which exceeds the rate`;
    }
  }
}

/** With `allow`, each time of a schedule gets its run. Otherwise it starts no run while one of its runs is open. */
function* scheduleBroken(facts: Facts): Iterable<string> {
  const seen = facts.all("look").flatMap(({ runs }) => runs);
  for (const { overlap, ids } of facts.all("scheduled")) {
    if (overlap === "allow") {
      for (const id of ids) if (!seen.some(({ ID }) => ID === id)) yield `the schedule has not started ${id}`;
      continue;
    }
    // A restart uses the ID of a scheduled run, but is none.
    const isScheduled = ({ ID, path }: { ID: string; path: string }) => ids.includes(ID) && ID === `main/${path}`;
    for (const [first, second] of repeats(facts.all("look"), ({ is }) => is)) {
      if (between(facts.verbs, first, second).length > 0) continue;
      const runs = second.runs.filter(isScheduled);
      for (const fresh of runs.filter((run) => !first.runs.some((one) => isSameRun(one, run)))) {
        const open = runs.find(
          (run) => run.CreatedAt < fresh.CreatedAt && (isOpen(run) || (run.EndedAt ?? 0) > fresh.CreatedAt),
        );
        if (open !== undefined) yield `the schedule has started ${fresh.ID} while ${open.ID} was open`;
      }
    }
  }
}
