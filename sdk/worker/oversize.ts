/**
 * What a worker says and does about a put-back that is too much for the service. Operators set these limits, so only
 * the service can tell.
 */
import { isLasting, isSlctError, SlctError, writeError } from "../values/errors.js";
import type { Commit } from "../process/commit.js";
import type { Execution } from "../process/execution.js";
import { bytesOf, describeSize, fullestPart, warningSize } from "../process/payload.js";
import type { Effect } from "../process/records.js";
import type { Patch } from "./holder.js";
import type { Runtime } from "./runtime.js";

export interface PutBack {
  readonly id: string;
  readonly patch: Patch;
  readonly commit: Commit;
}

const advice = "keep what is big elsewhere, and its name here";
const sizeAdvice = `the service takes 4 MiB unless it is configured otherwise: ${advice}`;

export function warnOfSize({ id, patch, commit }: PutBack, { warn }: Runtime): void {
  const bytes = bytesOf(patch);
  const step = warningSize(bytes);
  if (step === undefined) return;
  warn(`process ${id} puts back ${describeSize(bytes, commit)}; ${sizeAdvice}`, `size of ${id} beyond ${step}`);
}

/** A refusal for size, with the part that has caused it. Other errors stay as they are. */
export function explained(error: unknown, { id, patch, commit }: PutBack): unknown {
  if (!isSlctError(error, "too_large", "too_many") || !isLasting(error)) return error;
  const { code, status = 413, details } = error;
  const why =
    code === "too_large"
      ? `${describeSize(bytesOf(patch), commit)}; ${sizeAdvice}`
      : `${tooMany(fullestPart(commit))}. ${error.message}`;
  return new SlctError(code, `process ${id} cannot be put back: ${why}`, { status, details, cause: error });
}

/** If one step or effect has too many values: the process, run again with an error in its place. */
export function withoutFullest(execution: Execution, commit: Commit): Promise<Execution> | undefined {
  const part = fullestPart(commit);
  const error = writeError(new SlctError("not_durable", tooMany(part)));
  const { effect } = part;
  // A commit may have a copy of a start.
  const isSame = (one: Effect) =>
    one.kind === "spawn" && effect?.kind === "spawn" ? one.spawn.id === effect.spawn.id : one === effect;
  if (effect) return execution.rewind(isSame, error);
  return part.op === undefined ? undefined : execution.failStep(part.op, { ...error, maybeDone: true });
}

function tooMany({ name, values }: { readonly name: string; readonly values: number }): string {
  return `${name} has ${values} values, too many for the service: ${advice}`;
}
