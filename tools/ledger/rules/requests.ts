/**
 * A start has the same effect at each entrance, a repeated request has none, and a window hands over each event once.
 */
import { durationMs } from "../../../sdk/values/duration.ts";
import { statementsIn } from "../case.ts";
import { beginning, type Facts, type Rule } from "../facts.ts";
import { isOpen, type Run } from "../history.ts";

export const requestRules = {
  "start-differs": startDiffers,
  "repeat-changes": repeatChanges,
  "event-lost": eventLost,
  "event-twice": eventTwice,
  "event-misshapen": eventMisshapen,
} satisfies Record<string, Rule>;

/**
 * A run has the priority of its start. It calls the bank for no charge after the timeout of its workflow, unless a verb has come,
 * or its code may catch that timeout.
 */
function* startDiffers(facts: Facts): Iterable<string> {
  const { timeout, body } = facts.program.main;
  const mayCatch = statementsIn(body).some(({ kind }) => kind === "try" || kind === "ask");
  for (const started of facts.all("started")) {
    const { id, priority, way = "code" } = started;
    const path = id.slice("main/".length);
    const look = facts.all("look").find(({ index }) => index > started.index);
    const run = look?.runs.find(({ ID }) => ID === id);
    if (
      look &&
      run &&
      isOpen(run) &&
      facts.verbsAt(path, beginning, look).length === 0 &&
      (run.Priority ?? 0) !== priority
    )
      yield `${id} was started by ${way} with the priority ${priority}, and has ${run.Priority ?? 0}`;
    const lateMs = timeout === undefined || mayCatch ? Infinity : started.atMs + durationMs(timeout) + graceMs;
    const late = facts.all("charged").find((one) => one.run === id && one.kind === "charge" && one.atMs > lateMs);
    const isShielded = facts.all("call").some((call) => call.path === late?.path && call.outlastsCancel);
    if (late && !isShielded && facts.verbsAt(path, beginning, late).length === 0 && !facts.stored("caught").length)
      yield `${id} was started by ${way}, and has charged ${late.path} after its timeout`;
  }
}

/** A start that loses its response is repeated, so the run can be younger than the event. */
const graceMs = 5000;

function* repeatChanges(facts: Facts): Iterable<string> {
  const textOf = (runs: readonly Run[]) =>
    runs.map(({ ID, CreatedAt, Status }) => `${ID} ${CreatedAt} ${Status}`).join(", ");
  for (const { request, before, after } of facts.all("repeated"))
    if (textOf(before) !== textOf(after))
      yield `the repeated ${request} has turned ${textOf(before)} into ${textOf(after)}`;
}

/**
 * A debounce hands over only the last event of each window, so only the last event of all must arrive. A deep event fits
 * into no list, so it fails in a run of its own.
 */
function* eventLost(facts: Facts): Iterable<string> {
  const { window, swapsWindow } = facts.program;
  const sent = facts.all("sent");
  const handled = new Set(facts.all("handled").flatMap(({ events }) => events));
  for (const { event, isDeep } of window === "batch" && !swapsWindow ? sent : sent.slice(-1))
    if (!handled.has(event) && !isDeep) yield `the event ${event} was acknowledged, and has not reached its workflow`;
}

/** A step that executes again after a crash has the same key. */
function* eventTwice(facts: Facts): Iterable<string> {
  const keys = new Map<number, string>();
  for (const { events, key } of facts.all("handled"))
    for (const [at, event] of events.entries()) {
      if ((keys.get(event) ?? key) !== key || events.indexOf(event) < at) yield `the event ${event} is handled twice`;
      keys.set(event, key);
    }
}

function* eventMisshapen(facts: Facts): Iterable<string> {
  for (const { run, hasShape } of facts.all("handled"))
    if (!hasShape) yield `${run} has got the events of a batch in place of a debounce, or the other way round`;
}
