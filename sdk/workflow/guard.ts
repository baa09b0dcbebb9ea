/**
 * Detects calls in workflow code that a replay cannot repeat: clocks, random numbers, timers and network outside of a
 * step.
 *
 * During a turn, these global functions are replaced by ones that check which file calls them. Calls from libraries
 * (`node_modules`) are allowed, for example from a logger that reads the clock, unless they make an ID for the
 * workflow. Only workflow code executes during a turn: see turn.ts.
 */
import { SlctError } from "../values/errors.js";
import { isOwnFile, lineIn } from "../values/frames.js";
import { Swap, type Callable } from "./swap.js";

export interface Guard {
  /** `warn` reports each line of code once. `throw` fails the run. */
  readonly mode: "warn" | "throw";
  readonly report: (message: string) => void;
}

interface Watched {
  readonly owner: object;
  readonly name: string;
  readonly call: string;
  readonly instead: string;
  /** Libraries make IDs with this function, so their calls count too. */
  readonly makesIds?: true;
}

const watched: readonly Watched[] = [
  { owner: Math, name: "random", call: "Math.random()", instead: "p.random()" },
  { owner: Date, name: "now", call: "Date.now()", instead: "p.now()" },
  { owner: globalThis, name: "setTimeout", call: "setTimeout()", instead: "p.sleep()" },
  { owner: globalThis, name: "setInterval", call: "setInterval()", instead: "p.loop() with p.sleep()" },
  { owner: globalThis, name: "fetch", call: "fetch()", instead: "p.step()" },
  { owner: crypto, name: "randomUUID", call: "crypto.randomUUID()", instead: "p.uuid()", makesIds: true },
  { owner: crypto, name: "getRandomValues", call: "crypto.getRandomValues()", instead: "p.random()", makesIds: true },
  { owner: performance, name: "now", call: "performance.now()", instead: "p.now()" },
];

/** The most lines of code that are remembered and reported. */
const placesMax = 1000;
const places = new Set<string>();
let active: Guard | undefined;
const swaps = [...watched.map(functionSwap), new Swap(globalThis, "Date", watchedDate)];
/** In the mode `throw`: the error for a call that a library has made in this turn. */
let refusal: SlctError | undefined;

watchNode();

/**
 * Replaces the functions of Node's modules for good; outside of a turn they only pass the call on. Named imports follow
 * a replacement only after `syncBuiltinESMExports`, which is too slow for each turn, and libraries copy them when they
 * load.
 */
function watchNode(): void {
  const { process } = globalThis as { process?: Partial<typeof globalThis.process> };
  try {
    const owner = process?.getBuiltinModule?.("crypto");
    if (owner === undefined || process?.hrtime === undefined) return;
    for (const name of ["randomUUID", "randomBytes", "randomInt", "randomFill", "randomFillSync"]) {
      const instead = name === "randomUUID" ? "p.uuid()" : "p.random()";
      functionSwap({ owner, name, call: `crypto.${name}()`, instead, makesIds: true }).apply();
    }
    functionSwap({
      owner: process.hrtime,
      name: "bigint",
      call: "process.hrtime.bigint()",
      instead: "p.now()",
    }).apply();
    const { hrtime } = process;
    for (const name of ["hrtime", "uptime"])
      functionSwap({ owner: process, name, call: `process.${name}()`, instead: "p.now()" }).apply();
    Object.assign(process.hrtime, hrtime);
    process.getBuiltinModule?.("module").syncBuiltinESMExports();
  } catch {
    // Another runtime may have only a part of these modules, or may have frozen them.
  }
}

export function startWatching(guard: Guard): void {
  active = guard;
  for (const swap of swaps) swap.apply();
}

/** Returns the error that must stop the run, if a library has made an ID for it. */
export function stopWatching(): SlctError | undefined {
  for (const swap of swaps) swap.restore();
  active = undefined;
  const error = refusal;
  refusal = undefined;
  return error;
}

/** Replaces a function with one that reports the call first. */
function functionSwap({ owner, name, call, instead, makesIds }: Watched): Swap {
  return new Swap(
    owner,
    name,
    (real) =>
      function (this: unknown, ...args: unknown[]): unknown {
        if (active) reportCall(call, instead, makesIds);
        return real.apply(this, args);
      },
  );
}

/** `new Date()` and `Date()` read the clock, `new Date(ms)` does not. */
function watchedDate(real: Callable): Callable {
  return new Proxy(real, {
    construct(target, args: [], newTarget) {
      if (args.length === 0) reportCall("new Date()", "new Date(p.now())");
      return Reflect.construct(target, args, newTarget) as object;
    },
    apply(target) {
      reportCall("Date()", "new Date(p.now())");
      return target();
    },
  });
}

/** Executes code whose result the workflow does not get, such as a logger. That code may read the clock. */
export function unwatched(run: () => void): void {
  const guard = active;
  active = undefined;
  try {
    run();
  } finally {
    active = guard;
  }
}

function reportCall(call: string, instead: string, makesIds = false): void {
  const guard = active;
  if (guard === undefined) return;
  // With both copies of the SDK in a program, one replacement calls the other.
  const frames = framesOf(new Error().stack ?? "")
    .slice(2)
    .filter((frame) => !guardFrame.test(frame));
  const [caller = "<anonymous>"] = frames;
  const isDirect = !/node_modules|node:|\(native|<anonymous>/.test(caller);
  if (!isDirect && !makesIds && !idLibrary.test(caller)) return;
  const frame = isDirect ? caller : userOfLibrary(frames);
  if (frame === undefined) return;
  const what = isDirect
    ? `${call} in the code of a workflow`
    : `${call} in a library that the code of a workflow calls`;
  const message = `${what} gives another value at every replay: use ${isDirect ? instead : "p.uuid() or p.step()"} (${lineIn(frame) ?? shorten(frame)})`;
  if (guard.mode === "throw") {
    const error = new SlctError("not_durable", message);
    if (isDirect) throw error;
    // The error is thrown only after the turn. Inside a library it could leave the pool of random bytes empty, even for
    // the rest of the program.
    refusal ??= error;
    return;
  }
  if (places.has(message) || places.size >= placesMax) return;
  places.add(message);
  guard.report(message);
}

/** Matches the frames of this file in any copy of the SDK, also in a copy that has the folder under its old name. */
const guardFrame = /sdk[\\/](workflow|process)[\\/]guard\.\w+:/;
/** Matches libraries that make IDs. Some of them use only `Math.random` or the clock. */
const idLibrary = /node_modules[\\/](@[^\\/]+[\\/])?[^\\/]*(uuid|ulid|cuid|ksuid|nanoid|shortid|uniqid)/;

/** The frame of the user's code that called a library. Undefined if the SDK called it. */
function userOfLibrary(frames: readonly string[]): string | undefined {
  const frame = frames.find((one) => isOwnFile(one) || (/:\d+:\d+/.test(one) && !/node_modules|node:/.test(one)));
  return frame === undefined || isOwnFile(frame) ? undefined : frame;
}

/** Where the current operation was made. An `await` starts it later, from a stack without the user's code. */
let origin: Site | undefined;

export function withOrigin<T>(made: Site, run: () => T): T {
  const before = origin;
  origin = made;
  try {
    return run();
  } finally {
    origin = before;
  }
}

/** The stack of the code that asks for an operation. */
export function callSite(): Site {
  return origin ?? new Error();
}

/** A stack, or the line that code in another program has named. */
export type Site = { readonly stack?: string | undefined; readonly place?: string | undefined };
type StepSite = Site & { readonly source: string };

/**
 * The sites of steps, by workflow and label. Only the text of a stack is kept, because an error would keep its run in
 * memory.
 */
const stepSites = new WeakMap<object, Map<string, StepSite>>();
/** The most sites for each workflow. The names of steps may contain IDs, so their number has no other limit. */
const stepSitesMax = 100;

/**
 * Like {@link callSite}, but cached, because a stack is the most expensive part of a step. Steps with the same name and
 * code get the site of the first one.
 */
export function stepSite(workflow: object, label: string, code: unknown): Site {
  if (origin) return origin;
  const sites = stepSites.get(workflow) ?? new Map<string, StepSite>();
  const known = sites.get(label);
  const source = String(code);
  if (known?.source === source) return known;
  const site = callSite();
  if (known === undefined && sites.size < stepSitesMax)
    stepSites.set(workflow, sites.set(label, { source, stack: site.stack }));
  return site;
}

/** The line of user code that called the SDK. */
export function sourceLineOf({ stack, place }: Site): string {
  return place ?? lineIn(stack) ?? "an unknown place";
}

function framesOf(stack: string): string[] {
  return stack.split("\n").filter((line) => /^\s*at |@/.test(line));
}

/** `at run (file:///home/me/order.ts:41:7)` → `order.ts:41`. */
function shorten(frame: string): string {
  const [, file = frame.trim(), line = ""] = /([^/\\(\s]+):(\d+):\d+\)?\s*$/.exec(frame) ?? [];
  return line === "" ? file : `${file}:${line}`;
}
