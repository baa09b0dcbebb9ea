/**
 * Keeps the errors of workflow code from ending the program: a rejection that nothing awaits yet, and what a listener
 * throws.
 *
 * Node.js reports them right after the microtasks of a turn, and only workflow code runs in a turn. So they go to the
 * run, and the listeners of the program, which may exit, do not get them. I/O that the code starts fails after the
 * turn. So each promise that a turn makes is noted, and timers are replaced during the turn.
 *
 * Other callbacks are out of reach. A socket or an emitter serves the whole program, so nothing tells whose callback it
 * calls. AsyncLocalStorage would only name the code that has opened it, and makes every `await` of the program several
 * times slower.
 */
import { awaitCall, beginCall, newCall, type AsyncCall } from "./async-calls.js";
import { Swap, type Callable } from "./swap.js";

export interface Escapes {
  rejected(promise: object, reason: unknown): void;
  /**
   * The code awaits a promise after its rejection.
   * @returns whether `rejected` was called for that promise
   */
  handled(promise: object): boolean;
  threw(error: unknown): void;
}

type Emit = (this: unknown, name: string, ...args: unknown[]) => boolean;

interface Program extends Partial<Pick<typeof globalThis.process, "getBuiltinModule">> {
  emit?: Emit;
}

const program = (globalThis as { process?: Program }).process;

/** The handlers of the current turn. */
let active: Escapes | undefined;

/** This constructor returns its argument, so a subclass adds its private fields to an object that exists already. */
class Given {
  constructor(object: object) {
    return object;
  }
}

/**
 * Notes the escapes of a turn in each promise that it makes. A private field is as invisible as an entry of a
 * `WeakMap`, and costs the garbage collector much less.
 */
class Made extends Given {
  readonly #escapes: Escapes;
  readonly #call: AsyncCall;

  /** @param parent the promise whose `await` or `then` has made this one */
  constructor(promise: object, escapes: Escapes, parent: object | undefined) {
    super(promise);
    this.#escapes = escapes;
    const awaited = Made.callOf(parent);
    if (parent) awaitCall(awaited);
    this.#call = parent ? (awaited ?? newCall()) : beginCall();
  }

  static callOf(promise: unknown): AsyncCall | undefined {
    return typeof promise === "object" && promise !== null && #call in promise ? promise.#call : undefined;
  }

  static escapesOf(promise: unknown): Escapes | undefined {
    return typeof promise === "object" && promise !== null && #escapes in promise ? promise.#escapes : undefined;
  }
}

/** The call that has made a promise. Undefined outside of turns, and in runtimes without promise hooks. */
export function callOfPromise(promise: unknown): AsyncCall | undefined {
  return Made.callOf(promise);
}

let isListening = false;
/** This becomes false in runtimes that lack the hooks, or whose hooks throw. */
let hasPromiseHooks = true;

const swaps = [
  new Swap(globalThis, "setTimeout", withCaughtCallback),
  new Swap(globalThis, "setInterval", withCaughtCallback),
  new Swap(globalThis, "setImmediate", withCaughtCallback),
  // `fetch` is replaced for the runtimes without promise hooks.
  new Swap(globalThis, "fetch", withCaughtRejection),
];

/**
 * Gives the errors of the current turn to `escapes`.
 * @param mayStartIo false for the code of a host, which need not pay for watching timers and promises
 * @returns the function to call at the end of the turn
 */
export function catchEscapes(escapes: Escapes, mayStartIo: boolean): () => void {
  if (program?.emit === undefined) return () => undefined;
  if (!isListening) program.emit = withLateRejections(program.emit);
  isListening = true;
  const real = program.emit;
  program.emit = function (name, ...args) {
    return isTaken(escapes, name, args) || real.call(this, name, ...args);
  };
  active = escapes;
  const applied = mayStartIo ? swaps : [];
  for (const swap of applied) swap.apply();
  const stopNoting = mayStartIo ? notePromises(escapes) : undefined;
  return () => {
    stopNoting?.();
    for (const swap of applied) swap.restore();
    active = undefined;
    program.emit = real;
  };
}

/**
 * Notes `escapes` in each new promise. The hook is on only during a turn. After its first use V8 no longer inlines
 * `await`, which costs each one about 0.1 µs.
 * @returns the function to call at the end of the turn
 */
function notePromises(escapes: Escapes): (() => void) | undefined {
  if (!hasPromiseHooks) return undefined;
  try {
    const hooks = program?.getBuiltinModule?.("v8").promiseHooks;
    return hooks?.onInit((promise, parent) => void new Made(promise, escapes, parent)) as (() => void) | undefined;
  } catch {
    hasPromiseHooks = false;
    return undefined;
  }
}

/** Gives the rejection of a promise that a turn has made to the run of that turn. The program gets all others. */
function withLateRejections(real: Emit): Emit {
  return function (name, ...args) {
    const [first, second] = args;
    if (name === "rejectionHandled" && Made.escapesOf(first)?.handled(first as object)) return true;
    const maker = name === "unhandledRejection" ? Made.escapesOf(second) : undefined;
    if (maker === undefined) return real.call(this, name, ...args);
    maker.rejected(second as object, first);
    return true;
  };
}

function withCaughtCallback(real: Callable): Callable {
  return function (callback, ...others) {
    const escapes = active;
    if (escapes === undefined || typeof callback !== "function") return real.call(this, callback, ...others);
    const call = async (args: unknown[]) => await (callback as Callable)(...args);
    const caught = (...args: unknown[]) => void call(args).catch((error: unknown) => escapes.threw(error));
    return real.call(this, caught, ...others);
  };
}

/** Marks the rejection of a `fetch` as handled. Code that awaits the response still gets the error. */
function withCaughtRejection(real: Callable): Callable {
  return function (...args) {
    const response = real.apply(this, args);
    if (active && response instanceof Promise) response.catch(() => undefined);
    return response;
  };
}

function isTaken(escapes: Escapes, name: string, [first, second]: readonly unknown[]): boolean {
  if (name === "rejectionHandled") return escapes.handled(first as object);
  if (name === "unhandledRejection") escapes.rejected(second as object, first);
  // With `--unhandled-rejections=strict` a rejection comes as an exception first.
  else if (name === "uncaughtException" && second !== "unhandledRejection") escapes.threw(first);
  return name === "unhandledRejection" || name === "uncaughtException";
}
