/**
 * What a worker says about a put-back that is too much for the service. Operators set these limits, so only
 * the service can tell.
 */
import { isLasting, isSlctError, SlctError } from "../values/errors.js";
import type { Commit } from "../interpreter/commit.js";
import { bytesOf, describeSize, fullestPart, sizeAdvice, tooMany, warningSize } from "../interpreter/payload.js";
import type { Patch } from "./holder.js";
import type { Runtime } from "./runtime.js";

export interface PutBack {
  readonly id: string;
  readonly patch: Patch;
  readonly commit: Commit;
}

const advice = `the service takes 4 MiB unless it is configured otherwise: ${sizeAdvice}`;

export function warnOfSize({ id, patch, commit }: PutBack, { warn }: Runtime): void {
  const bytes = bytesOf(patch);
  const step = warningSize(bytes);
  if (step === undefined) return;
  warn(`process ${id} puts back ${describeSize(bytes, commit)}; ${advice}`, `size of ${id} beyond ${step}`);
}

/** A refusal for size, with the part that has caused it. Other errors stay as they are. */
export function explained(error: unknown, { id, patch, commit }: PutBack): unknown {
  if (!isSlctError(error, "too_large", "too_many") || !isLasting(error)) return error;
  const { code, status = 413, details } = error;
  const why =
    code === "too_large"
      ? `${describeSize(bytesOf(patch), commit)}; ${advice}`
      : `${tooMany(fullestPart(commit))}. ${error.message}`;
  return new SlctError(code, `process ${id} cannot be put back: ${why}`, { status, details, cause: error });
}
