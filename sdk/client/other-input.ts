/**
 * Notices a start that has had no effect although its input is new, because a run with its ID exists, and warns of it.
 */
import type { StateOut } from "../../protocol/responses.js";
import type { WithInput } from "../../runs/format/input-hash.js";
import { hasOtherInput } from "../../runs/requests/other-input.js";
import { read } from "../values/coding.js";
import { isSlctError } from "../values/errors.js";
import type { Spawn } from "../values/start.js";
import { codingOf, serviceOf, type Access } from "./access.js";

/** The reads only serve a warning, so they must not delay their caller for long. */
const limits = { timeoutMs: 3000 };

/** `unread` means that the run or its input could not be read. */
export type Verdict = "fine" | "other" | "unread";

interface Known {
  readonly state?: StateOut | undefined;
  readonly readBytesMax?: number | undefined;
}

/** Compares the input of a start with that of the run with its ID. It never rejects. */
export async function compareInput(
  access: Access,
  spawn: Spawn,
  { state, readBytesMax }: Known = {},
): Promise<Verdict> {
  const coding = { ...codingOf(access, limits), readBytesMax };
  const open = async ({ input = null, task }: WithInput) =>
    (await read(coding, { input, ...(task && { task }) })) as WithInput;
  try {
    return (await hasOtherInput(serviceOf(access, limits), spawn, { state, open })) ? "other" : "fine";
  } catch (error) {
    return isSlctError(error, "not_found") ? "fine" : "unread";
  }
}

/** The beginning of the warning for a verdict. */
export function noEffectText(id: string, verdict: Exclude<Verdict, "fine">): string {
  const input = verdict === "other" ? "another input" : "an input that could not be read for a comparison";
  return `${id} exists with ${input}, so this start has no effect. Give each input an ID of its own`;
}
