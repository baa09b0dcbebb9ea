/**
 * The reasons with which a run is paused. Workers write them, and nodes and clients of other releases read them.
 */
import type { StateOut } from "./answers.js";
import { isDoneData } from "./format.js";

/** A run has this reason for the moment in which it is terminated. */
export const terminatingReason = "it is being terminated";

/** The data of a terminated run is never encoded. */
export function isTerminated({ PausedReason, Data }: Pick<StateOut, "PausedReason" | "Data">): boolean {
  return PausedReason === terminatingReason || (isDoneData(Data) && Data.end === "terminated");
}

/** The reason of a pause begins with this when the code of the process threw an error that is no Failure. */
export const bugReason = "its code threw ";

/** The service has paused the state: its attempts are used up, or its callback has failed for too long. */
export function isOutOfAttempts(pausedReason: string | undefined): boolean {
  return pausedReason === "attempts" || pausedReason === "callback";
}

/** The state is paused, and no person has asked for that. */
export function gaveUp(pausedReason = ""): boolean {
  return isOutOfAttempts(pausedReason) || pausedReason.startsWith(bugReason);
}

export type PauseCode = "code_changed" | "bug" | "too_large" | "refused";

/** The reason with which a worker pauses a run. That of a bug stays as it is, because released clients look for it. */
export function pauseReason(code: PauseCode, message: string): string {
  return message.startsWith(bugReason) ? message : `${code}: ${message}`;
}
