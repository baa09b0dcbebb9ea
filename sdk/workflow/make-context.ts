/**
 * Makes the `p` of a scope: of the main function, a branch, or an iteration of a loop.
 */
import {
  beginPart,
  beginProtected,
  brokenBy,
  endOperation,
  endProtected,
  endScope,
  epochOfDefer,
  hasChangesOf,
  hasQuirk,
  isBehindBug,
  isWaiting,
  lastOp,
  leaveLoop,
  newScope,
  noteInterruption,
  notice,
  passSpawns,
  readClock,
  step,
  takesNewWay,
  tell,
  useEpoch,
  type Cancellation,
  type Scope,
} from "../interpreter/for-code.js";
import { durationText } from "../../protocol/duration.js";
import { readAs } from "../../runs/format/format.js";
import { labelOf } from "../../runs/format/operation.js";
import { startSelect } from "../../runs/format/run.js";
import { inRound, Random } from "../../runs/format/random.js";
import { durationMs, isLimit } from "../values/duration.js";
import { Failure, SlctError } from "../values/errors.js";
import { withGetter } from "../values/getter.js";
import { slipsOf, type Kinds } from "../values/options.js";
import { inCall, newCall, newDetachedCall, ownCalls } from "./async-calls.js";
import { causedBy, isOutcome } from "./thrown.js";
import type { RunContext, RunInfo } from "./context.js";
import { channels, otherRunCalls } from "./effects.js";
import { inboxes } from "./inboxes.js";
import type { Instance, OwnContext } from "./instance.js";
import { loopDone, runLoop } from "./loop.js";
import { checkedItems, defaultConcurrency, fingerprintOf, runMap } from "./map.js";
import { mapKinds, notedStepKinds, scopeKinds } from "./options.js";
import { otherRun } from "./other-runs.js";
import { recorded } from "./recorded.js";
import { leaveRequests, request } from "./requests.js";
import { endless, running, waiting } from "./waiting.js";

const deferInLoopText =
  "p.defer cannot be used in a loop or in a handler of an object, because its iteration or message would forget it: use try and catch, or call a child workflow";

export function makeContext(scope: Scope, instance: Instance): OwnContext {
  const { run } = instance;
  const p: Omit<OwnContext, "signal"> = {
    now: () => readClock(run, scope),
    ...waiting(scope, instance),
    ...otherRunCalls(scope, instance),
    ...channels(scope, instance),
    ...inboxes(scope, instance),
    request: (name) => request(scope, instance, name),
    run: otherRun.bind(undefined, scope, instance) as RunContext["run"],
    ...work(scope, instance),
    map: mapping(scope, instance),
    ...chance(scope, instance),
    since: (version) => since(scope, instance, String(version)),
    done: <R>(value?: R) => loopDone(value as R),
    vars: run.vars,
    defer: (compensation) => {
      instance.turns.admit("p.defer");
      if (scope.inLoop) throw new SlctError("not_durable", deferInLoopText);
      const epoch = epochOfDefer(run, scope);
      instance.deferEpochs.add(epoch);
      if (epoch < (run.data.defersFrom ?? 0)) return;
      instance.compensations.push({ execute: compensation, scope });
      step(run, { kind: "deferred", scope });
    },
    headers: run.headers,
    info: infoOf(instance),
    log: instance.settings.log.lines,
    instance,
    contextOf: (other) => makeContext(other, instance),
    recorded: () => recorded(scope, instance),
    leaveLoop: () => leaveLoop(scope),
    accept: (schema, message) => instance.accept(schema, message, lastOp(scope)),
  };
  return withGetter(p, "signal", () => {
    notice(scope.branch, scope.branch.cancellation);
    return instance.signalOf(scope.branch.cancellation);
  });
}

/** The function that starts a branch of `scope`. */
function branching(scope: Scope, instance: Instance) {
  const { run } = instance;
  const { branch: outer } = scope;
  return <T>(
    kind: "go" | "scope" | "map",
    part: Cancellation,
    code: (p: RunContext, own: Scope) => PromiseLike<T>,
    given?: string,
  ) => {
    if (brokenBy(run)) return endless<T>(kind);
    const { op, is } = instance.name(scope, { kind }, { given });
    const own = newScope(op, part.newBranch(), scope);
    if (kind === "go" && run.phase.is === "compensating") instance.unawaited.branches.push(op);
    // A branch must not begin the work that the code around it would be told to leave.
    const isUntold = kind === "go" && part.isUntold(outer) && !hasQuirk(run, "toldBranches");
    if (isUntold) own.branch.knowsOfEnd = false;
    const isLate = part.reason !== undefined && !isUntold;
    const isCancelled = () => !isLate && part.tellsLater && own.branch.knowsOfEnd;
    const call = kind === "go" ? newDetachedCall() : newCall();
    const onEnd = (result?: T) => leaveRequests(instance, own, kind !== "go", result);
    const branch = inCall(call, () => instance.go(() => code(makeContext(own, instance), own), isCancelled, onEnd));
    // The error of a cancelled branch also tells the awaiting branch of the cancellation.
    const then: typeof branch.then = (onValue, onError) =>
      branch.then(
        onValue,
        onError &&
          ((error) => {
            notice(outer, part);
            return onError(error);
          }),
      );
    const handle = promiseOf<T>(then);
    ownCalls.set(handle, call);
    return running<T, Promise<T>>(handle, { op, is }, () => {
      endScope(run, own, true);
      leaveRequests(instance, own, true);
    });
  };
}

/**
 * A native promise cannot tell whether something awaits it, so a branch has only the methods of one. They all use `then`,
 * because a select replaces that in its losers.
 */
function promiseOf<T>(then: PromiseLike<T>["then"]): Promise<T> {
  const promise: Promise<T> = {
    then: then as Promise<T>["then"],
    catch: (onError) => promise.then(undefined, onError),
    finally: (onEnd) => promise.then((value) => value, rethrow).finally(onEnd),
    [Symbol.toStringTag]: "Promise",
  };
  return promise;
}

function rethrow(error: unknown): never {
  throw error;
}

function work(scope: Scope, instance: Instance): Pick<RunContext, "go" | "idle" | "scope" | "step" | "loop"> {
  const { run } = instance;
  const { branch: outer } = scope;

  const begin = branching(scope, instance);

  return {
    go: (code) => begin("go", outer.cancellation, code),
    idle: (duration) => begin("go", outer.cancellation, (p) => p.sleep(duration)),
    scope: (body, options = {}) => {
      const { timeout, cancel } = options;
      check(instance, "p.scope", options, scopeKinds);
      const ignores = cancel === "ignore" && !isBehindBug(run, outer);
      const part = outer.cancellation.part(ignores);
      return begin("scope", part, async (p, own) => {
        const details = { Kind: "scope", Details: null };
        const late = () => {
          const error = new Failure(`it took longer than ${durationText(timeout)}`, {
            code: "timeout",
            details,
            maybeDone: true,
          });
          const begun = part.begin(causedBy(error, `${own.path}.1`), true);
          noteInterruption(run, own, error);
          instance.interrupt(begun, error);
        };
        let isBug = false;
        try {
          tell(run, outer);
          if (ignores) beginProtected(run, own);
          if (isLimit(timeout)) p.after(durationMs(timeout)).then(late, () => undefined);
          beginPart(own, run.phase.is === "compensating");
          const value = await body(p);
          passSpawns(run, own);
          return value;
        } catch (error) {
          isBug = !isOutcome(error);
          throw error;
        } finally {
          endProtected(run, own, { isBug });
          outer.cancellation.leave(part);
          endScope(run, own);
        }
      });
    },
    step: (name, code, options = {}) => {
      const label = labelOf({ kind: "step", name });
      check(instance, label, options, notedStepKinds);
      const result = instance.step(scope, name, code, options) as Promise<never>;
      const op = lastOp(scope);
      if (isWaiting(run, op)) instance.newSteps.push(label);
      return running(result, { op, is: label }, () => endOperation(run, op));
    },
    loop: (carry, body) =>
      runLoop(scope, instance, carry, (next, iteration) => body(next, makeContext(iteration, instance))),
  };
}

function mapping(scope: Scope, instance: Instance): RunContext["map"] {
  return (given, each, options = {}) => {
    const { concurrency = defaultConcurrency } = options;
    const items = checkedItems(given, concurrency);
    check(instance, "p.map", options, mapKinds);
    const fingerprint = fingerprintOf(items);
    const runItem = (index: number, own: Scope) => each(items[index] as never, makeContext(own, instance), index);
    const part = scope.branch.cancellation.part(false);
    const runAll = async (_: RunContext, own: Scope) => {
      try {
        tell(instance.run, scope.branch);
        return await runMap(own, instance, { total: items.length, concurrency, fingerprint, runItem });
      } finally {
        scope.branch.cancellation.leave(part);
      }
    };
    return branching(scope, instance)("map", part, runAll, fingerprint);
  };
}

/**
 * Warns of wrong options. The name of a step may contain a number or an ID, so `what` is not part of the key that
 * suppresses repeated warnings.
 */
function check({ settings }: Instance, what: string, options: unknown, kinds: Kinds): void {
  const { name } = settings.workflow;
  for (const { text } of slipsOf(options, kinds)) settings.warn(`${what} of ${name}: ${text}`, `${name} ${text}`);
}

function chance(scope: Scope, instance: Instance): Pick<RunContext, "random" | "uuid"> {
  const streams = new Map<number, Random>();
  const draw = (label: string) => {
    instance.turns.admit(label);
    const epoch = useEpoch(instance.run, scope);
    const stream = streams.get(epoch) ?? new Random(instance.run.data.seed, inRound(scope.path, epoch));
    streams.set(epoch, stream);
    return stream;
  };
  return { random: () => draw("p.random").next(), uuid: () => draw("p.uuid").uuid() };
}

function since(scope: Scope, { run, turns, settings }: Instance, version: string): boolean {
  const { name, version: own } = settings.workflow;
  const label = `p.since(${version})`;
  turns.admit(label);
  // With a version above its own, runs would take the new branch now, and the old branch when they move to that
  // version.
  if (!hasChangesOf(own, version)) {
    const advice = `it takes the version of its workflow or a lower one. Give ${name} the version ${version}`;
    throw turns.break(new SlctError("not_durable", `${label} is in version ${own} of ${name}, but ${advice}`));
  }
  const isNew = takesNewWay(run, scope, version);
  settings.onSince?.(version, isNew);
  return isNew;
}

function infoOf(instance: Instance): RunInfo {
  const { id, workflow } = instance.settings;
  const { name, version } = workflow;
  const start = instance.run.journal.get(startSelect);
  const startedAt = readAs(start, "wait")?.firedAt ?? 0;
  const info = { id, name, key: id.slice(name.length + 1), version, startedAt };
  return withGetter(info, "attempt", () => instance.attempt);
}
