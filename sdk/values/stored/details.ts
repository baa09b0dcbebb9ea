/**
 * The details of an error. They are stored like any other value, except that they are never refused: bad details must
 * not make the error itself get lost.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import { Excerpt } from "../excerpt.ts";
import { revive, type Reading } from "./revive.ts";
import { walk } from "./walk.ts";

interface WithDetails {
  readonly details: unknown;
}

/** The service accepts 64 levels, and an error may be the cause of a cause. */
const rules = { depthMax: 48, mayLose: true };
const reading: Reading = {
  keeps: "references",
  refuseUse: (what) => new TypeError(`the details of this error were not stored whole, because they had ${what}`),
};

/** What an error was read from. Another language may have forms that its details here no longer show. */
const originals = new WeakMap<object, Json>();

export function readDetails(error: WithDetails, stored: Json | undefined): void {
  if (stored === undefined) return;
  originals.set(error, stored);
  Object.assign(error, { details: revive(stored, reading) });
}

export function writeDetails(error: WithDetails): Json | undefined {
  const { details } = error;
  if (details === undefined) return undefined;
  const original = originals.get(error);
  try {
    const { json } = walk(details, rules);
    if (original === undefined) return json;
    return JSON.stringify(json) === JSON.stringify(walk(revive(original, reading), rules).json) ? original : json;
  } catch {
    // The details have a cycle, or a getter that throws.
    return new Excerpt().fields({ details }, 3)["details"];
  }
}
