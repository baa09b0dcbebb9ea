/**
 * What a function that may refuse comes to.
 */
import { SlctError } from "../../protocol/errors.ts";

/** The value, or the code of the refusal. */
export function outcome<T>(run: () => T): T | string {
  try {
    return run();
  } catch (error) {
    if (error instanceof SlctError) return error.code;
    throw error;
  }
}
