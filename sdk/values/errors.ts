/**
 * The two errors of the SDK: {@link SlctError} for problems of the system, {@link Failure} for outcomes that user code
 * decides.
 *
 * Both can be stored and sent: see {@link writeError} and {@link readError}.
 */
import { present } from "../../protocol/frozen/present.ts";
import type { Json, ProblemOut } from "../../protocol/http/responses.ts";
import { errorClasses } from "./stored/classes.ts";
import { readDetails, writeDetails } from "./stored/details.ts";
import { Excerpt, wellFormed } from "./excerpt.ts";
import type { Fields, WrittenError } from "../../runs/format/run.ts";
import { causesMax, titleOf, traceIn, withBoundedTrace, type Trace } from "../../runs/format/values/trace.ts";

/** Codes of the service (docs/api/errors.md), followed by those of the SDK (docs/reference/errors.md). */
export type SlctErrorCode =
  | ProblemOut["code"]
  /** No endpoint responded before the deadline. A change may have been applied all the same. */
  | "unreachable"
  /** The response does not come from the service, or cannot be read. */
  | "bad_answer"
  /** The cluster version of the node is too low. A client checks that before its first write. */
  | "node_too_old"
  /** The code of a workflow does not do what the run's journal says it did before. */
  | "journal_mismatch"
  /** The code of a workflow did something that a replay cannot repeat. */
  | "not_durable"
  /** The code of a workflow threw an error that is no {@link Failure}. */
  | "bug"
  /** The worker does not have this workflow, or not this version of it. */
  | "unknown_process";

/** A problem that the service or the SDK reports. Branch on `code`, never on `message`. */
export class SlctError extends Error {
  override readonly name = "SlctError";
  /** Says what has happened. It is stable, while `message` may change. */
  readonly code: SlctErrorCode;
  /** The HTTP status of the response, if there was one. */
  readonly status: number | undefined;
  /** The other fields of the error response, with their names in the API, such as `reason` and `Version`. */
  readonly details: Readonly<Record<string, unknown>>;

  constructor(
    code: SlctErrorCode,
    message: string,
    more: { status?: number; details?: Readonly<Record<string, unknown>>; cause?: unknown } = {},
  ) {
    super(hideSecrets(message), more.cause === undefined ? undefined : { cause: more.cause });
    this.code = code;
    this.status = more.status;
    this.details = more.details ?? {};
  }
}

joinCopies(SlctError, "SlctError");

/** Whether `error` is a {@link SlctError}. With `codes`, it must also have one of them. */
export function isSlctError(error: unknown, ...codes: readonly SlctErrorCode[]): error is SlctError {
  return error instanceof SlctError && (codes.length === 0 || codes.includes(error.code));
}

/** Makes a handler for `catch` that returns undefined for errors with these codes, and throws the others. */
export function ignoring(...codes: readonly SlctErrorCode[]): (error: unknown) => undefined {
  return (error) => {
    if (!isSlctError(error, ...codes)) throw error;
  };
}

/** These errors come from the code or the ID of a run, so every retry gives them again. */
const lastingCodes = ["bug", "journal_mismatch", "not_durable", "too_large", "bad_id"] as const;
/** With these statuses, the service refuses a request because of its content, so every retry is refused too. */
const lastingStatus: ReadonlySet<number> = new Set([400, 413, 422]);

/** Whether every retry would give this error again, so that only a person can help. */
export function isLasting(error: unknown): error is SlctError {
  if (!isSlctError(error) || error.code === "unreachable") return false;
  // A proxy may refuse anything for a while, but its limit on the size stays.
  if (error.code === "bad_answer") return error.status === 413;
  return error.status === undefined ? isSlctError(error, ...lastingCodes) : lastingStatus.has(error.status);
}

/** What a {@link Failure} can say besides its message. */
export interface FailureOptions {
  readonly code?: string;
  readonly details?: unknown;
  readonly fields?: Fields;
  readonly maybeDone?: boolean;
  readonly cause?: unknown;
}

/**
 * An error that a retry would not change. A step that throws it is not retried, and a run that throws it fails. Give it
 * your own code: `new Failure("card declined", { code: "declined", details })`.
 */
export class Failure extends Error {
  override readonly name = "Failure";
  /** Your own code, or one of the SDK. Default `failed`. */
  readonly code: string;
  /** Any value that describes the failure. Callers of the run get it too. */
  readonly details: Json | undefined;
  /**
   * The other fields of the error that a step has thrown, such as `status`, or `errors` of an `AggregateError`. They
   * have at most 4,096 characters and no objects, because an object can hold a request with its secrets.
   */
  readonly fields?: Fields;
  /** The step may have had its effect anyway. This is true after every error, except a Failure at the first attempt. */
  readonly maybeDone?: true;
  /** For the error of a step or of another run: the class of what was thrown there, such as `TypeError`. */
  declare readonly className?: string;
  /**
   * The stack frames of your code where it was thrown, the innermost first. `stack` has them too. `JSON.stringify`
   * leaves out `className` and `frames`.
   */
  declare readonly frames?: readonly string[];

  constructor(message: string, more: FailureOptions = {}) {
    super(message, more.cause === undefined ? undefined : { cause: more.cause });
    this.code = more.code ?? "failed";
    this.details = more.details as Json | undefined;
    if (more.fields !== undefined) this.fields = more.fields;
    if (more.maybeDone) this.maybeDone = true;
  }
}

joinCopies(Failure, "Failure");

/**
 * A thrown object that is no error keeps this many levels. An error keeps only one, because deeper levels hold sockets,
 * requests and their secrets.
 */
const thrownDepthMax = 3;
const writtenApart: ReadonlySet<string> = new Set(["message", "stack", "code", "cause", "errors"]);

type Tracer = (error: object) => Trace | undefined;

/**
 * Turns a thrown value into JSON. It accepts any value, because code can throw any.
 * @param traceOf by default only an error that was read keeps its trace: see `writeThrown` in frames.ts
 */
export function writeError(error: unknown, traceOf: Tracer = receivedTrace): WrittenError {
  return withBoundedTrace(write(error, new Excerpt(), causesMax, traceOf));
}

const remoteTraces = new WeakMap<object, Trace>();
/** If the other program has encoded its error, these details are the whole error. */
const remoteDetails = new WeakMap<object, Json>();

/** Makes the error that code in another program has thrown. It is no Failure, so a step that throws it is retried. */
export function remoteError(written: WrittenError): Error {
  const { message, code, cause } = written;
  const error = Object.assign(new Error(message, cause && { cause: readError(cause) }), code !== undefined && { code });
  remoteTraces.set(error, traceIn(written));
  if (written.details !== undefined) remoteDetails.set(error, written.details);
  return error;
}

/** Undefined unless {@link readError} or {@link remoteError} has made the error. */
export function receivedTrace(error: object): Trace | undefined {
  if (!(error instanceof Failure) || Object.getOwnPropertyDescriptor(error, "frames")?.enumerable !== false)
    return remoteTraces.get(error);
  return traceIn({ class: error.className, frames: error.frames });
}

/** Whether the error is a {@link Failure} or a {@link SlctError}, and belongs to no subclass. */
export function isOwnClass(error: object): boolean {
  const prototype = (Object.getPrototypeOf(error) ?? {}) as object;
  return ["Failure", "SlctError"].some((name) => Object.hasOwn(prototype, markOf(name)));
}

function write(thrown: unknown, excerpt: Excerpt, causesLeft: number, traceOf: Tracer): WrittenError {
  if (typeof thrown !== "object" || thrown === null) return { message: wellFormed(String(thrown)) };
  const { message, cause } = thrown as { message?: unknown; cause?: unknown };
  const code = codeOf(thrown);
  const isOwn = thrown instanceof Failure || thrown instanceof SlctError;
  const details = isOwn ? written(thrown) : remoteDetails.get(thrown);
  const fields = isOwn ? ((thrown as Partial<Failure>).fields ?? {}) : fieldsOf(thrown, excerpt);
  const hasCause = cause !== undefined && cause !== null && causesLeft > 0;
  return present({
    message: typeof message === "string" && message !== "" ? wellFormed(message) : textOf(thrown, fields),
    code,
    details,
    fields: Object.keys(fields).length > 0 ? fields : undefined,
    maybeDone: thrown instanceof Failure && thrown.maybeDone ? true : undefined,
    cause: hasCause ? write(cause, excerpt, causesLeft - 1, traceOf) : undefined,
    ...traceIn(traceOf(thrown) ?? {}),
  });
}

/** The code of an error as a string. The number that a `DOMException` inherits says nothing, so it is left out. */
export function codeOf(thrown: unknown): string | undefined {
  if (typeof thrown !== "object" || thrown === null || !("code" in thrown)) return undefined;
  const { code } = thrown;
  if (typeof code === "number" && Object.hasOwn(thrown, "code")) return String(code);
  return typeof code === "string" ? code : undefined;
}

function fieldsOf(thrown: object, excerpt: Excerpt): Fields {
  const isError = thrown instanceof Error || "stack" in thrown;
  const { errors } = thrown as { errors?: unknown };
  const parts = Array.isArray(errors) ? excerpt.value(errors, thrownDepthMax) : undefined;
  return {
    ...(parts !== undefined && { errors: parts }),
    ...excerpt.fields(thrown, isError ? 0 : thrownDepthMax, writtenApart),
  };
}

/**
 * The message for an error that has none. For example, the error of a refused connection has only one inner error for
 * each address.
 */
function textOf(thrown: object, { errors, ...fields }: Fields): string {
  if (Array.isArray(errors)) return errors.map((part: Json) => writeError(part).message).join("; ");
  return thrown instanceof Error ? "" : JSON.stringify(fields);
}

function written(error: Failure | SlctError): Json | undefined {
  const json = writeDetails(error);
  return typeof json === "object" && json !== null && Object.keys(json).length === 0 ? undefined : json;
}

/**
 * Turns a stored error into a Failure. It accepts any value, because a promise may be rejected by hand, for example
 * with curl.
 */
export function readError(written: unknown): Failure {
  const { message, code, details, fields, maybeDone, cause, ...rest } = (
    typeof written === "object" && written !== null ? written : {}
  ) as Partial<Record<keyof WrittenError, unknown>>;
  const options = present({
    code: typeof code === "string" ? code : undefined,
    fields: typeof fields === "object" && fields !== null ? (fields as Fields) : undefined,
    maybeDone: maybeDone === true || undefined,
    cause: cause === undefined ? undefined : readError(cause),
  });
  const failure = new Failure(typeof message === "string" ? message : JSON.stringify(written), options);
  readDetails(failure, details as Json | undefined);
  return withTrace(failure, traceIn(rest));
}

/** The stack at the place where a Failure is read has only frames of the SDK, so the stored frames replace it. */
function withTrace(failure: Failure, { class: className, frames = [] }: Trace): Failure {
  const title = titleOf({ Message: failure.message, ...(className !== undefined && { Class: className }) });
  if (frames.length > 0) failure.stack = [`Failure: ${title}`, ...frames].join("\n    at ");
  const hidden = { configurable: true, writable: true };
  return Object.defineProperties(failure, {
    className: { ...hidden, value: className },
    frames: { ...hidden, value: frames },
  });
}

function markOf(name: string): symbol {
  return Symbol.for(`slct.${name}`);
}

/**
 * `import` and `require` load a copy of the SDK each, and one program may have both: its own and that of a library.
 * This makes `instanceof` true for instances of the class from the other copy. `name` is the same in both.
 */
function joinCopies(own: abstract new (...args: never) => object, name: string): void {
  const mark = markOf(name);
  errorClasses.set(name, own);
  Object.defineProperty(own.prototype, mark, { value: true });
  Object.defineProperty(own, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      // Classes that extend `own` inherit this function.
      const isSame = this === own && typeof value === "object" && value !== null && mark in value;
      return isSame || Function.prototype[Symbol.hasInstance].call(this as () => void, value);
    },
  });
}

/** Messages often repeat what was given in the wrong place. This removes tokens, secrets, keys and the passwords of URLs. */
export function hideSecrets(text: string): string {
  return text
    .replace(/slct_[\w-]{20,}/g, "slct_…")
    .replace(/\beyJ[\w-]{8,}\.eyJ[\w-]+\.[\w-]+/g, "eyJ…")
    .replace(/whsec_[\w+/=-]{20,}/g, "whsec_…")
    .replace(/(-----BEGIN [A-Z ]*PRIVATE KEY-----)[^-]*/g, "$1…")
    .replace(/(:\/\/[^\s/:]*:)[^\s/]*@/g, "$1…@");
}
