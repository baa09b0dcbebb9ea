/**
 * Release 0.1.0 had no `--callback-retry-ms`. Its `--attempts-max` also limited the attempts of callbacks.
 */
import type { OptionName } from "../options.js";

/** Whether the node's settings are written for 0.1.0, so that `--attempts-max` ends the retries of a callback. */
export function countsCallbackAttempts(isGiven: (name: OptionName) => boolean): boolean {
  return isGiven("attemptsMax") && !isGiven("callbackRetryMs");
}
