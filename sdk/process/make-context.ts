/**
 * Makes the `p` of a scope: of the main function, a thread, or an iteration of a loop.
 */
import { isLimit } from "../values/duration.js";
import { Failure, SlctError } from "../values/errors.js";
import { problemsOf, type Kinds } from "../values/options.js";
import type { Cancellation } from "./cancellation.js";
import type { ProcessContext, ProcessInfo } from "./context.js";
import { channels, processes } from "./effects.js";
import type { Host, OwnContext } from "./host.js";
import { inboxes } from "./inboxes.js";
import { lastOp, newScope, spawnsOf, type Scope } from "./journal.js";
import { loopDone, runLoop } from "./loop.js";
import { scopeKinds, stepKinds } from "./options.js";
import { Random } from "./random.js";
import type { ExecutionOptions } from "./settings.js";
import { running, waiting } from "./waiting.js";
import { causedBy } from "./causes.js";

export function makeContext(scope: Scope, host: Host): OwnContext {
  const { program } = host;
  return {
    now: () => host.now(),
    ...waiting(scope, host),
    ...processes(scope, host),
    ...channels(scope, host),
    ...inboxes(scope, host),
    ...work(scope, host),
    ...chance(scope, host),
    done: <R>(value?: R) => loopDone(value as R),
    vars: program.vars,
    get signal() {
      const { signal } = scope.thread.cancellation;
      if (signal.aborted) scope.thread.knowsOfEnd = true;
      return signal;
    },
    defer: (undo) => {
      host.ask("p.defer");
      if (!scope.inLoop) return void program.undos.push(undo);
      throw new SlctError("not_durable", "p.defer in a loop is forgotten with its iteration: keep it in the carry");
    },
    headers: program.headers,
    info: infoOf(host),
    log: host.log.lines,
    program,
    leaveLoop: () => void (scope.loop = undefined),
  };
}

function work(scope: Scope, host: Host): Pick<ProcessContext, "go" | "idle" | "scope" | "step" | "loop"> {
  const { operations, program } = host;
  const { thread: outer } = scope;

  const begin = <T>(label: string, part: Cancellation, run: (p: ProcessContext, own: Scope) => PromiseLike<T>) => {
    const own = newScope(operations.name(scope, label), part.newThread(), scope);
    const isLate = part.signal.aborted;
    const isCancelled = () => !isLate && part.tellsLater && own.thread.knowsOfEnd;
    const thread = program.go(() => run(makeContext(own, host), own), isCancelled);
    // An error of a cancelled thread tells the one that awaits it.
    const told = () => {
      const { signal } = outer.cancellation;
      if (signal.aborted && signal.reason === part.signal.reason) outer.knowsOfEnd = true;
    };
    const then: typeof thread.then = (onValue, onError) =>
      thread.then(onValue, onError && ((error) => (told(), onError(error))));
    return running<T, PromiseLike<T>>({ then }, label, () => operations.endScope(own));
  };

  return {
    go: (run) => begin("go", outer.cancellation, run),
    idle: (duration) => begin("go", outer.cancellation, (p) => p.sleep(duration)),
    scope: (body, options = {}) => {
      const { timeout, cancel } = options;
      check(host, "p.scope", options, scopeKinds);
      const part = outer.cancellation.part(cancel === "ignore");
      return begin("scope", part, async (p, own) => {
        const details = { Kind: "scope", Details: null };
        const late = () => new Failure(`it took longer than ${timeout}`, { code: "timeout", details, maybeDone: true });
        try {
          operations.tell(outer);
          if (isLimit(timeout))
            p.after(timeout).then(
              () => operations.interrupt(part, causedBy(late(), `${own.path}.1`)),
              () => undefined,
            );
          own.isPart = true;
          const value = await body(p);
          for (const [id, op] of program.bound)
            if (op === spawnsOf(own) && !part.signal.aborted) program.bind(id, spawnsOf(scope));
          return value;
        } finally {
          outer.cancellation.leave(part);
          operations.endScope(own);
        }
      });
    },
    step: (name, run, options = {}) => {
      check(host, `step ${name}`, options, stepKinds);
      const step = operations.step(scope, name, run, options) as Promise<never>;
      const op = lastOp(scope);
      if (operations.has(op)) program.newSteps.push(`step ${name}`);
      return running(step, `step ${name}`, () => operations.end(op));
    },
    loop: (carry, body) => runLoop(scope, host, carry, (next, iteration) => body(next, makeContext(iteration, host))),
  };
}

/** The name of a step may have a number or an ID, so `what` does not count for whether a warning is new. */
function check(host: Host, what: string, options: unknown, kinds: Kinds): void {
  const warn: ExecutionOptions["warn"] = host.warn;
  const { name } = host.process;
  for (const { text } of problemsOf(options, kinds)) warn(`${what} of ${name}: ${text}`, `${name} ${text}`);
}

function chance(scope: Scope, host: Host): Pick<ProcessContext, "random" | "uuid"> {
  let stream: Random | undefined;
  const draw = (label: string) => {
    host.ask(label);
    return (stream ??= new Random(host.data.seed, scope.path));
  };
  return { random: () => draw("p.random").next(), uuid: () => draw("p.uuid").uuid() };
}

function infoOf({ id, process: { name, version }, startedAt, program }: Host): ProcessInfo {
  const info = { id, name, key: id.slice(name.length + 1), version, startedAt, attempt: 1 };
  return Object.defineProperty(info, "attempt", { get: () => program.attempt, enumerable: true });
}
