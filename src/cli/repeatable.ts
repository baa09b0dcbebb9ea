/**
 * Commands that take effect once if the user repeats them with the same ID.
 */
import { Option } from "@commander-js/extra-typings";
import { Failure, isSlctError } from "../../sdk/client.ts";
import { key } from "./input/arguments.ts";
import { Unfinished, UsageError } from "./errors.ts";

export function requestIdOption() {
  return new Option(
    "--request-id <id>",
    "commands with the same ID take effect once, so you can safely repeat one",
  ).argParser(key);
}

/** To be called when a request has taken effect, or may have. */
export type OnEffect = () => void;

/**
 * Runs a command that is safe to repeat with the same ID. If it breaks off, the user learns how to continue. A plain
 * refusal before the first effect needs no such advice. @param flag the option with the ID
 */
export async function repeatable<T>(flag: string, run: (onEffect: OnEffect) => Promise<T>): Promise<T> {
  let hasEffect = false;
  try {
    return await run(() => {
      hasEffect = true;
    });
  } catch (error) {
    if (error instanceof Unfinished || (!hasEffect && isRefusal(error))) throw error;
    throw new Unfinished(error, `To go on where it stopped, repeat the command with ${flag}`);
  }
}

function isRefusal(error: unknown): boolean {
  if (!isSlctError(error)) return error instanceof UsageError || error instanceof Failure;
  return error.status === undefined ? !isSlctError(error, "unreachable", "timeout") : error.status < 500;
}
