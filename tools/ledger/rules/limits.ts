/**
 * Limits, rates and schedules hold across crashes and repairs.
 */
import { numbersOf, ratePeriodMs, workflowNames, type WorkflowName } from "../case.ts";
import { before, beginning, between, repeats, type Facts, type Rule } from "../facts.ts";
import { isOpen, isSameRun, type EventOf, type Moment, type Run } from "../history.ts";
import { nameOf, runOf } from "../program/paths.ts";

export const limitRules = {
  "limit-exceeded": limitExceeded,
  "place-kept": placeKept,
  "rate-exceeded": rateExceeded,
  "schedule-broken": scheduleBroken,
} satisfies Record<string, Rule>;

type Call = EventOf<"call">;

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
  const calls = facts
    .all("call")
    .filter(({ kind, worker }) => kind !== "refund" && kind !== "release" && worker !== undefined);
  for (const name of workflowNames)
    yield* overlaps(facts, name, program[name]?.concurrency ?? Infinity, inWorkflow(facts, name, calls));
  yield* overlaps(facts, "the takes", program.places ?? 1, inTakes(facts, calls));
  yield* overlaps(facts, "the activity", program.activityLimit ?? Infinity, inActivity(facts, calls));
}

function* inWorkflow(facts: Facts, name: WorkflowName, calls: readonly Call[]): Iterable<Presence> {
  // A changed limit counts from 0.
  const change =
    name === "main" && facts.program.changedLimit && facts.all("hired").find(({ worker }) => worker.version > 1);
  for (const call of change ? before(calls, change) : calls) {
    const isOwnStep = (call.kind === "charge" || call.kind === "mail") && call.run.startsWith(`${name}/`);
    const holder = `${call.run} at ${runOf(call.path)}`;
    if (isOwnStep) yield { ...call, holder, key: keyOf(facts, name, call.run, call) };
  }
}

function* inTakes(facts: Facts, calls: readonly Call[]): Iterable<Presence> {
  for (const call of calls)
    if (call.place !== undefined && hasOwnPlace(facts, call))
      yield { ...call, holder: `${call.run} at ${call.place}`, key: "" };
}

/** An attempt of the activity holds its place from its call to its response. */
function* inActivity(facts: Facts, calls: readonly Call[]): Iterable<Presence> {
  for (const call of calls.filter(({ kind }) => kind === "bill")) {
    const responses = facts.all("response").filter((response) => response.call === call.index);
    const holder = `${call.path} in call ${call.index}`;
    for (const { index, atMs } of [call, ...responses]) yield { index, atMs, holder, path: call.path, key: "" };
  }
}

/** After a run has ended, another one may get its ID. */
function endsBetween(facts: Facts, first: Presence, second: Presence): boolean {
  const hasEnded = (run: Run) => first.holder.startsWith(`${run.ID} at `) && !isOpen(run);
  return between(facts.all("look"), first, second).some(({ runs }) => runs.some(hasEnded));
}

function* overlaps(facts: Facts, name: string, limit: number, seen: Iterable<Presence>): Iterable<string> {
  const presences = [...seen];
  const pairs = [...repeats(presences, ({ holder }) => holder)];
  const stays = pairs.filter(
    ([first, second]) => facts.verbsAt(first.path, first, second).length === 0 && !endsBetween(facts, first, second),
  );
  for (const { index, path, key } of presences) {
    const others = stays.filter(([first, second]) => first.key === key && first.index < index && index < second.index);
    const holders = others.map(([{ holder }]) => holder);
    if (holders.length >= limit)
      yield `${path} executes while the limit ${limit} of ${name} is held by ${holders.join(" and ")}`;
  }
}

/** A task that was called before a verb continues, although its caller may have lost the place. */
function hasOwnPlace(facts: Facts, call: Call): boolean {
  if (call.kind !== "bill") return true;
  const task = facts
    .all("look")
    .flatMap(({ runs }) => runs)
    .findLast((run) => run.path === call.path && run.CreatedAt <= call.atMs);
  const verbs = facts.verbsAt(call.path, beginning, call);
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

/**
 * No more runs begin within a period than the rate allows. Only a first step shows when a run begins, because a worker also
 * enters the code to finish a repair. A run whose worker dies in that step is counted at a later time.
 */
function* rateExceeded(facts: Facts): Iterable<string> {
  for (const name of workflowNames) {
    const { rate, body: [first] = [] } = facts.program[name] ?? {};
    if (rate === undefined || first?.kind !== "charge") continue;
    const step = `charge${numbersOf(facts.program).get(first)}`;
    const calls = facts.all("call").filter(({ path, worker }) => nameOf(path) === step && worker !== undefined);
    const firstCalls = calls.filter((call) => calls.find(({ key }) => key === call.key) === call);
    const begins = firstCalls.filter(({ worker, atMs }) => worker?.diedAtMs !== atMs);
    for (const last of begins) {
      const key = keyOf(facts, name, last.run, last);
      const recent = before(begins, last).filter((one) => last.atMs - admittedAtMs(facts, one) < ratePeriodMs);
      const rivals = recent.filter((one) => keyOf(facts, name, one.run, one) === key).map(({ run }) => run);
      if (rivals.length >= rate)
        yield `${last.run} begins within the period of ${rivals.join(" and ")}, which exceeds the rate`;
    }
  }
}

/** A worker can die after it has stored that a run has passed the rate. The first step of that run then comes later. */
function admittedAtMs(facts: Facts, firstCall: Call): number {
  const write = before(facts.all("last write"), firstCall).findLast(({ run }) => run === firstCall.run);
  return (write ?? firstCall).atMs;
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
