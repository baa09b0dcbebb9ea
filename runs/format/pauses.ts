/**
 * The reasons with which a run is paused. Workers write them, and nodes and clients of other releases read them.
 */
import type { StateOut } from "../../protocol/http/responses.ts";
import { attemptsMade } from "./attempts.ts";
import { isDoneData } from "./format.ts";
import type { StepRetry } from "./run.ts";
import { shortened } from "./values/shorten.ts";

/** A run has this reason for the moment in which it is terminated. */
export const terminatingReason = "it is being terminated";

/**
 * Whether the run is terminated, or is being terminated. This needs no codec, because a termination stores plain data.
 */
export function isTerminated({ PausedReason, Data }: Pick<StateOut, "PausedReason" | "Data">): boolean {
  return PausedReason === terminatingReason || (isDoneData(Data) && Data.end === "terminated");
}

/** The reason of a pause begins with this text when the workflow code has thrown an error that is no Failure. */
export const bugReason = "its code threw ";

/** The service has paused the state: its attempts are used up, or its callback has failed for too long. */
export function isOutOfAttempts(pausedReason: string | undefined): boolean {
  return pausedReason === "attempts" || pausedReason === "callback";
}

/** Whether the state was paused because of a problem, and not by a person. */
export function gaveUp(pausedReason = ""): boolean {
  return isOutOfAttempts(pausedReason) || pausedReason.startsWith(bugReason) || exhaustedIn(pausedReason) !== undefined;
}

/** The label of a step and its error each get this many characters in a reason. A whole reason has at most 1,024. */
const partLengthMax = 300;

/**
 * The reason with which a retry policy pauses a run.
 * @param step undefined if a codec must hide its name and its error
 */
export function exhaustedReason(op: string, step: StepRetry | undefined): string {
  const text = step ? failuresText(step) : "A step has used up its attempts.";
  // The service refuses a reason with a control character, or with half of a surrogate pair.
  return `operation ${op} is out of attempts. ${text}`.replace(/[\s\p{Cc}\p{Cs}]+/gu, " ");
}

/** Parses the text of {@link exhaustedReason}. Returns undefined for other reasons. */
export function exhaustedIn(pausedReason = ""): { readonly op: string; readonly text: string } | undefined {
  const [, op, text] = /^operation (\S+) is out of attempts\. (.*)$/.exec(pausedReason) ?? [];
  return op === undefined || text === undefined ? undefined : { op, text };
}

/** `Step charge has failed 3 times: the bank is down` */
export function failuresText(step: StepRetry): string {
  const failures = attemptsMade(step);
  const name = shortened(step.is, partLengthMax).replace(/^step/, "Step");
  const often = failures === 1 ? "once" : `${failures} times`;
  return `${name} has failed ${often}: ${shortened(step.error.message, partLengthMax)}`;
}

export type PauseCode = "code_changed" | "bug" | "too_large" | "refused";

/**
 * The reason with which a worker pauses a run. The reason for a bug gets no code in front, because clients look
 * for its beginning.
 */
export function pauseReason(code: PauseCode, message: string): string {
  return message.startsWith(bugReason) ? message : `${code}: ${message}`;
}

/** Splits the reason for a bug into the beginning that tells its kind, and the message. */
export function bugIn(pausedReason: string): { readonly head: string; readonly text: string } | undefined {
  const [head] = new RegExp(String.raw`^(?:${bugReason}(?:\(version \S+\) )?|bug: )`).exec(pausedReason) ?? [];
  return head === undefined ? undefined : { head, text: pausedReason.slice(head.length) };
}

/** The reason with which a worker releases an object, because the sender of its message has newer code. */
export function unknownHandlerText(id: string, { version, name }: { version: string; name: string }): string {
  return `${id} in version ${version} has no handler ${name}`;
}

export function isUnknownHandler(reason: string): boolean {
  return / in version \S+ has no handler /.test(reason);
}

/** Adds the version to the message of a bug that new code has met before the run's move to that code was stored. */
export function bugInMove(message: string, version: string): string {
  return message.replace(bugReason, () => `${bugReason}(version ${version}) `);
}

const failedMove = new RegExp(
  String.raw`^(?:${bugReason}\(version (\S+)\) |code_changed: the run cannot move to version (\S+): )`,
);

/** The version that has paused a run, if the run could not move to it and so still has its earlier one. */
export function pausingVersion(pausedReason = ""): string | undefined {
  const [, ofBug, ofChange] = failedMove.exec(pausedReason) ?? [];
  return ofBug ?? ofChange;
}
