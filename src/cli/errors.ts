/**
 * Exit codes and the text of errors. The first 64 codes belong to commands: the case of a select, or 1 for "no".
 *
 * The codes are those of sysexits.h, which other tools and systemd know.
 */
import { StoreError, type StoreErrorKind } from "../../cluster/object-store/store.ts";
import { Failure, isSlctError, type SlctError, type SlctErrorCode } from "../../sdk/client.ts";
import { hideSecrets } from "../../sdk/values/errors.ts";
import { visible } from "./output/text.ts";

export const exits = {
  /** The command line or the input is wrong. */
  usage: 64,
  /** The service refuses the content, a backup is damaged, or an archive has a gap. */
  data: 65,
  notFound: 66,
  /** No node can be reached, or an object store cannot. */
  unreachable: 69,
  /** The command has failed for any other reason. */
  failed: 70,
  /** The target exists already, or it is locked, closed or has changed. */
  conflict: 73,
  /** A folder or a bucket is full, or refuses for another reason. */
  io: 74,
  /** No partner was ready in time, or the cluster is overloaded. A later attempt can succeed. */
  later: 75,
  /** The token is missing or has no right. */
  denied: 77,
  /** The settings of a node are wrong. */
  config: 78,
  /** After SIGINT, as shells report it. */
  interrupted: 130,
  /** The reader of the output has ended, as shells report SIGPIPE. */
  brokenPipe: 141,
} as const;

/** The command line or a file of the user is wrong. `next` is the command that helps. */
export class UsageError extends Error {
  readonly next: string | undefined;

  constructor(message: string, next?: string) {
    super(message);
    this.next = next;
  }
}

/** The command was interrupted. A repetition continues where it has stopped. */
export class Unfinished extends Error {
  readonly next: string;

  constructor(cause: unknown, next: string) {
    super(textOf(cause), { cause });
    this.next = next;
  }
}

/** The command refuses to continue, for a reason that no other class of error covers. */
export class Stopped extends Error {
  readonly exitCode: number;
  readonly advice: readonly string[];

  constructor(exitCode: number, message: string, ...advice: readonly string[]) {
    super(message);
    this.exitCode = exitCode;
    this.advice = advice;
  }
}

const textOf = (error: unknown) => (error instanceof Error ? error.message : String(error));

const byStatus: Readonly<Record<number, number>> = {
  401: exits.denied,
  403: exits.denied,
  404: exits.notFound,
  409: exits.conflict,
  410: exits.notFound,
  412: exits.conflict,
  429: exits.later,
  502: exits.later,
  503: exits.later,
  504: exits.later,
};

const byCode: Readonly<Partial<Record<SlctErrorCode, number>>> = {
  unreachable: exits.unreachable,
  timeout: exits.later,
  not_ready: exits.later,
  bad_answer: exits.unreachable,
  bad_id: exits.data,
};

const byStoreError: Readonly<Record<StoreErrorKind, number>> = {
  bad_url: exits.usage,
  credentials: exits.denied,
  denied: exits.denied,
  no_bucket: exits.notFound,
  full: exits.io,
  unreachable: exits.unreachable,
  refused: exits.io,
};

/** Errors of a node's code. Importing their classes would slow down the start of every command. */
const byName: Readonly<Record<string, number>> = {
  ConfigError: exits.config,
  ArchiveError: exits.data,
  BackupError: exits.data,
};

/** Whether the same request may succeed later. */
export function isPassing(error: unknown): boolean {
  const code = exitCodeOf(error);
  return code === exits.unreachable || code === exits.later;
}

export function exitCodeOf(error: unknown): number {
  if (error instanceof Unfinished) return exitCodeOf(error.cause);
  if (error instanceof UsageError) return exits.usage;
  if (error instanceof Stopped) return error.exitCode;
  if (error instanceof Failure) return 1;
  if (error instanceof StoreError) return byStoreError[error.kind];
  if ((error as NodeJS.ErrnoException).code === "EPIPE") return exits.brokenPipe;
  if (!isSlctError(error)) return byName[(error as Error).name] ?? exits.failed;
  const { code, status = 0 } = error;
  return byCode[code] ?? byStatus[status] ?? (status >= 400 && status < 500 ? exits.data : exits.failed);
}

/** What went wrong, and what to type next. */
export function messageOf(error: unknown): string {
  // Settings and logs have several lines. Text of other users must not look like a line of advice.
  const cause = error instanceof Unfinished ? error.cause : error;
  const isRemote = isSlctError(cause) || cause instanceof Failure;
  const lines = isRemote ? [textOf(error)] : textOf(error).split(/\n */);
  return noteOf(...lines, ...adviceOf(error));
}

/** Lines for the standard error. They show no secret, also if the user has put one in the wrong place. */
export function noteOf(...lines: readonly string[]): string {
  return `slct: ${lines.map(hideSecrets).map(visible).join("\n  ")}\n`;
}

const ownAuthority = "For a certificate of your own authority, set NODE_EXTRA_CA_CERTS.";

/** Advice for the errors of a connection that has reached a server. */
const byConnectionError: Readonly<Record<string, string>> = {
  DEPTH_ZERO_SELF_SIGNED_CERT: ownAuthority,
  SELF_SIGNED_CERT_IN_CHAIN: ownAuthority,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: ownAuthority,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: ownAuthority,
  UND_ERR_SOCKET: "If the node has a certificate, its endpoint must begin with https://.",
};

/** `fetch` wraps the error that tells a closed port from a wrong name or certificate. */
function reasonOf({ cause }: Error): string[] {
  if (!(cause instanceof Error && cause.cause instanceof Error)) return [];
  const { message, code = "" } = cause.cause as NodeJS.ErrnoException;
  const reason = message.trim();
  const advice = byConnectionError[code];
  return reason ? [`The reason: ${reason}`, ...(advice ? [advice] : [])] : [];
}

/** The client also reports `bad_answer` if a codec is missing or has the wrong key. */
function isEncoded({ code, details }: SlctError): boolean {
  return code === "encoded" || details["Codec"] !== undefined;
}

function adviceOf(error: unknown): readonly string[] {
  if (error instanceof Unfinished) return [...adviceOf(error.cause), error.next];
  if (error instanceof UsageError) return error.next === undefined ? [] : [error.next];
  if (error instanceof Stopped) return error.advice;
  if (!isSlctError(error)) return [];
  const { code, status } = error;
  if (isEncoded(error)) return ["Give the codec of this run: --codec FILE"];
  if (code === "unreachable" || code === "bad_answer")
    return ["Name your nodes with --endpoints or SLCT_ENDPOINTS. To start one here: slct dev", ...reasonOf(error)];
  if (code === "no_leader" || code === "overloaded") return ["See what is wrong: slct status"];
  if (status === 403)
    return [
      "Make a token with this right: slct token new --help",
      "If you have signed in, one of your groups needs it in the tokens file.",
    ];
  if (status === 404 && error.details["reason"] !== "value")
    return [
      ...flagsIn(error.message),
      "See what exists: slct run ls, slct schedule ls, slct state ls, slct chan ls, slct limit ls, slct definition ls, or slct status",
    ];
  return status === 401
    ? ["Give a token: --token-file FILE, or the variable SLCT_TOKEN. Or sign in: slct login"]
    : flagsIn(error.message);
}

const optionFlags = {
  accept: "--accept",
  ahead: "--ahead",
  dropSignals: "--drop-signals",
  force: "--force",
  from: "--from",
  now: "--now",
};

/** A refusal names its options as the SDK does. Its text stays, because a step may have such a name too. */
function flagsIn(message: string): string[] {
  const named = Object.entries(optionFlags).filter(([option]) =>
    new RegExp(`\\b(give|with|without|or|in) "${option}"`, "i").test(message),
  );
  const pairs = named.map(([option, flag]) => `"${option}" is ${flag}`);
  return pairs.length > 0 ? [`In this command, ${pairs.join(", and ")}.`] : [];
}
