/**
 * The state of running process code: its threads, what it has to undo, and its result. code.ts runs the code.
 *
 * All methods must be called in a turn. Nothing here is stored; the records of the execution are.
 */
import type { Json } from "../../protocol/answers.js";
import type { SelectBody } from "../../protocol/requests.js";
import { codeOf, type SlctError } from "../values/errors.js";
import type { WrittenError, Completion, ProcessHeaders } from "../../protocol/run.js";
import type * as web from "../values/web.js";
import { Cancellation } from "./cancellation.js";
import type { Interceptor } from "./interceptor.js";
import type { ExecutionOptions } from "./settings.js";
import { Values } from "./values.js";
import { ownerOf, resultChannel } from "../../protocol/names.js";

/** The end of a warning about something that will never be done. */
export const endsWithout = "the process ends without it";
/** The most unused sends that are remembered. */
const unusedMax = 100;

interface ThreadError {
  readonly error: unknown;
  readonly isAwaited: () => boolean;
  readonly handle: Program["onThreadError"];
}

export class Program {
  readonly vars: Record<string, Json> = {};
  readonly values: Values;
  readonly headers: ProcessHeaders = {};
  readonly interceptors: readonly Interceptor[];
  /** False if it cannot be retried: it undoes its work in its own way, or the service refuses its journal. */
  keepsRun = true;
  readonly cancellation = new Cancellation();
  /** What `p.defer` has registered. */
  readonly undos: (() => PromiseLike<unknown>)[] = [];
  #threadErrors: ThreadError[] = [];
  /** Gets the errors that nobody awaits, of threads that start from now on. Without it they end the process. */
  onThreadError: ((error: unknown) => void) | undefined;
  /** Steps that the code has asked for in this turn. */
  readonly newSteps: string[] = [];
  /** Sends that are neither awaited nor selected yet, with their labels. */
  readonly unusedSends = new Map<object, string>();
  /** IDs of called processes that are cancelled when their caller or its iteration ends, with the operation of the call. */
  readonly bound = new Map<string, string>();
  /**
   * A process that has failed is `stopping` until its threads have stopped, then `undoing`. If it failed with release
   * 0.1.0, its threads go on: `undoingBeside`.
   */
  phase: "running" | "stopping" | "undoing" | "undoingBeside" = "running";
  /** IDs of the objects that wait for what this one does now, and its own. Only objects set it. */
  callers: readonly string[] | undefined;
  /** Ends a process that the service refuses to store. An object fails its message instead. */
  refuse = (error: WrittenError): void => void (this.outcome ??= { error: { ...error, maybeDone: true } });
  /** For steps of the SDK. A program without endpoints cannot ask. */
  readonly hasState: ((id: string) => Promise<boolean>) | undefined;
  isLaunched = false;
  /** The code has asked for a signal. */
  hasInbox = false;
  /** The operations whose errors have ended it. */
  causes: readonly string[] = [];
  /** The code gets what its journal has. */
  isReplay = true;
  /** How many workers have taken the process since it was last put back. */
  attempt = 1;
  /** An error that every further run of this code would meet. Nothing may be stored then. */
  broken: SlctError | undefined;
  outcome: Completion | undefined;

  constructor(options: ExecutionOptions) {
    this.values = new Values(options, () => this.isReplay);
    this.interceptors = options.interceptors ?? [];
    this.hasState = options.hasState;
    this.setHeaders(options.data.headers);
  }

  get signal(): web.AbortSignal {
    return this.cancellation.signal;
  }

  /** It ended with an error, and nobody had cancelled it. */
  get hasFailed(): boolean {
    return this.outcome !== undefined && "error" in this.outcome && !this.isCancelled;
  }

  get isCancelled(): boolean {
    return codeOf(this.signal.reason) === "cancelled";
  }

  /** The process `id` is cancelled when the operation ends. Without one it goes on. */
  bind(id: string, op: string | undefined): void {
    if (op === undefined) this.bound.delete(id);
    else this.bound.set(id, op);
  }

  /** IDs of the processes whose results these operations await, if those go on without their caller. */
  callsOf(open: ReadonlyMap<string, object>, prefix = ""): { readonly calls?: string[] } {
    const ids = [...open].flatMap(([op, one]) => {
      const [only, ...others] = (one as { readonly body?: Pick<SelectBody, "Cases"> }).body?.Cases ?? [];
      const id = only?.Op === 1 && others.length === 0 && op.startsWith(prefix) && ownerOf(String(only.Chan));
      return id && only.Chan === resultChannel(id) ? [id] : [];
    });
    const calls = ids.filter((id) => !this.bound.has(id));
    return calls.length > 0 ? { calls } : {};
  }

  setHeaders(headers: ProcessHeaders = {}): void {
    for (const name of Object.keys(this.headers)) delete this.headers[name];
    Object.assign(this.headers, headers);
  }

  get isOver(): boolean {
    return this.broken !== undefined || this.outcome !== undefined;
  }

  /**
   * Starts a thread. Its error goes to the code that awaits it. If nobody does, it ends the process, unless a cancellation
   * has ended the thread.
   */
  go<T>(run: () => PromiseLike<T>, isCancelled: () => boolean): PromiseLike<T> {
    let isAwaited = false;
    const handle = this.onThreadError;
    const thread = (async () => run())();
    thread.catch((error: unknown) => {
      if (!isCancelled()) this.#threadErrors.push({ error, isAwaited: () => isAwaited, handle });
    });
    return {
      then: (onValue, onError) => {
        isAwaited = true;
        return thread.then(onValue, onError);
      },
    };
  }

  /** Takes the first error of a thread that nobody awaits. The others are dropped. */
  takeError(): ThreadError | undefined {
    const [first] = this.#threadErrors.filter(({ isAwaited }) => !isAwaited());
    this.#threadErrors = [];
    return first;
  }

  /** Called at the end of a turn. A send that is still unused most likely lacks an `await`. */
  warnOfUnused(warn: (message: string) => void): void {
    const isDone = this.outcome !== undefined && "value" in this.outcome;
    const unused = [...this.unusedSends.values(), ...(isDone ? this.newSteps : [])];
    for (const label of unused) warn(`"${label}" is not awaited: ${isDone ? endsWithout : "nothing is sent"}`);
    this.newSteps.length = 0;
    if (unused.length > unusedMax) this.unusedSends.clear();
  }
}
