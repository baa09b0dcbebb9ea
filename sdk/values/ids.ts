/**
 * Names and IDs of runs, for callers that want an error. protocol/names.ts has the rules.
 */
import { idBytesMax, isProcessName, runId } from "../../protocol/names.js";
import { SlctError } from "./errors.js";

/** With a `prefix`, as messages have, a long key is replaced by its fingerprint. @throws SlctError `bad_id` */
export function processId(name: string, key: string, prefix = ""): string {
  checkProcessName(name);
  const id = runId(name, key, prefix);
  if (id !== undefined) return id;
  const given = JSON.stringify(`${name}/${prefix}${key}`);
  throw new SlctError("bad_id", `the ID of a process has a key and at most ${idBytesMax} bytes: ${given}`);
}

/** @throws SlctError `bad_id` */
export function checkProcessName(name: string): void {
  if (!isProcessName(name)) throw new SlctError("bad_id", `not a name of a process: ${JSON.stringify(name)}`);
}
