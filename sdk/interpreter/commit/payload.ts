/**
 * The size of a commit and its largest part, for a warning, and for when the service refuses it. Operators set the
 * limits, so only the service can tell what is too much.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import { stepNameIn } from "../../../runs/format/operation.ts";
import { runOf, type JournalEntry } from "../../../runs/format/run.ts";
import { isLasting, SlctError } from "../../values/errors.ts";
import { shelvedIn } from "../../values/stored/shelf.ts";
import { isOfStore, sizeText } from "../../values/stored/size.ts";
import { measure } from "../../values/stored/walk.ts";
import type { Commit } from "./commit.ts";
import type { Effect } from "./unstored.ts";

interface Part {
  readonly name: string;
  readonly value: unknown;
  /** The operation, if it is an entry of the journal. */
  readonly op?: string;
  readonly effect?: Effect;
}

const mebibyte = 1024 * 1024;
/** The worker warns once at each of these sizes. By default, the service refuses more than 4 MiB. */
const warningSizes = [3, 2, 1, 0.5].map((mib) => mib * mebibyte);
/** A UTF-16 unit has at most 3 bytes in UTF-8. */
const unitBytesMax = 3;
const encoder = new TextEncoder();

export function bytesOf(value: unknown): number {
  const text = JSON.stringify(value) as string | undefined;
  if (text === undefined) return 0;
  // Encoding makes a copy, so the size of a small string is only estimated.
  return text.length * unitBytesMax < (warningSizes.at(-1) as number) ? text.length : encoder.encode(text).length;
}

/** A commit, and its request as the service gets it. */
export interface Sent {
  readonly commit: Commit;
  readonly patch: unknown;
}

/** The warning about a large commit. Its key is the same for all warnings of this run about this size. */
export function sizeWarning(id: string, { patch, commit }: Sent): readonly [text: string, key: string] | undefined {
  if (warningSize(measure(patch as Json).bytesMax) === undefined) return undefined;
  const bytes = bytesOf(patch);
  const size = warningSize(bytes);
  if (size === undefined) return undefined;
  const advice = `the service takes 4 MiB unless it is configured otherwise: ${sizeAdvice}`;
  return [`run ${id} commits ${describeSize(bytes, commit)}; ${advice}`, `size of ${id} beyond ${size}`];
}

/** Adds to a refusal for size which part has caused it, and who has set the limit. Other errors stay as they are. */
export function explained(error: unknown, { patch, commit }: Sent): unknown {
  if (!isLasting(error) || (error.status !== 413 && error.code !== "too_many")) return error;
  const more = { status: error.status ?? 413, details: error.details, cause: error };
  if (error.code === "too_many") {
    const why = isAboutValues(error) ? tooMany(fullestPart(commit)) : "the service refuses a commit of the run";
    return new SlctError("too_many", `${why}. ${error.message}`, more);
  }
  return new SlctError("too_large", `${describeExcess(bytesOf(patch), commit)}; ${limitOf(error)}`, more);
}

function limitOf(error: SlctError): string {
  const { code, message } = error;
  if (isOfStore(error)) return message;
  if (code === "bad_answer")
    return `a proxy in front of the service refuses that with 413. Raise its limit, such as client_max_body_size of nginx, or ${sizeAdvice}`;
  const bytesMax = Number(/larger than (\d+) bytes/.exec(message)?.[1]);
  return `${bytesMax > 0 ? `the limit is ${sizeText(bytesMax)}` : "the service takes less"}: ${sizeAdvice}`;
}

/** The highest of the warning sizes that `bytes` has reached. */
function warningSize(bytes: number): number | undefined {
  return warningSizes.find((step) => bytes >= step);
}

/**
 * A part that is larger than its whole request has gone to the store for large values, or a codec has compressed it. So
 * it has not caused the size.
 */
function bytesIn(requestBytes: number): (value: unknown) => number {
  return (value) => (bytesOf(value) > 2 * requestBytes ? 0 : bytesOf(value));
}

/** `612 KiB, most of it step "fetch" (operation 3) with 580 KiB` */
function describeSize(bytes: number, commit: Commit): string {
  const { name, size } = largest(commit, bytesIn(bytes));
  return `${kib(bytes)}, most of it ${name} with ${kib(size)}`;
}

/** `the result of step render (operation 3) has 9.5 MiB`, or the number of parts if none of them is to blame. */
function describeExcess(bytes: number, commit: Commit): string {
  const { name, size, op } = largest(commit, bytesIn(bytes));
  const what =
    op !== undefined && stepNameIn(name) !== undefined ? `the result of ${name}` : name.replace(/^its /, "the run's ");
  // The result of a run is stored twice, and a codec adds a third.
  if (size * 3 >= bytes)
    return `${what} has ${sizeText(size)}${size * 1.1 < bytes ? `, and its commit ${sizeText(bytes)}` : ""}`;
  const parts = partsOf(commit).length;
  return `a commit of the run has ${sizeText(bytes)} in ${parts} parts, of which the largest is ${what} with ${sizeText(size)}`;
}

/** The part that has the most values. */
export function fullestPart(commit: Commit): Part & { readonly values: number } {
  const { size, ...part } = largest(commit, valuesOf);
  return { ...part, values: size };
}

/**
 * The advice names the option only as a hint, because the worker cannot tell here whether the nodes have it, or whether
 * it would help.
 */
const storeNote = "Only inputs, results and signals can be large values, if the nodes have --values-to URL";
const sizeAdvice = `store large values elsewhere, and keep only their names in the run. ${storeNote}`;

/**
 * Whether the service has refused a request for the JSON values in it, and not for the length of a list or for a quota.
 */
export function isAboutValues({ code, message }: SlctError): boolean {
  return code === "too_many" && /more than \d+ (values(?! outside)|members)/.test(message);
}

export function tooMany({ name, values }: { readonly name: string; readonly values: number }): string {
  return `${name} has ${values} values, too many for the service: ${sizeAdvice}`;
}

function largest(commit: Commit, sizeOf: (value: unknown) => number): Part & { readonly size: number } {
  const parts = partsOf(commit).map((part) => ({ ...part, size: sizeOf(part.value) }));
  return parts.reduce((most, part) => (part.size > most.size ? part : most));
}

function valuesOf(value: unknown): number {
  if (typeof value !== "object" || value === null) return 1;
  return Object.values(value).reduce((sum: number, member) => sum + valuesOf(member), 1);
}

function partsOf({ data, journal, vars, add, effects }: Commit): Part[] {
  const parts: Part[] = [
    { name: "vars", value: vars },
    ...add.map((value) => ({ name: `what ${value.ID} sends`, value })),
  ];
  for (const effect of effects) {
    if (effect.kind === "spawn")
      parts.push({ name: `the input of ${effect.spawn.id}`, value: effect.spawn.data, effect });
    if (effect.kind === "close")
      parts.push({ name: `the value of channel ${effect.close.Chan}`, value: effect.close, effect });
  }
  if ("result" in data) parts.push({ name: "its result", value: data.result });
  const run = runOf(data);
  if (run === undefined) return parts;
  parts.push({ name: "its input", value: run.input });
  const entries: readonly JournalEntry[] = journal?.add ?? run.journal ?? [];
  // A shelved result has left the worker's memory after an earlier commit stored it, so it has not caused this refusal.
  for (const value of entries.filter((entry) => !shelvedIn(entry)))
    parts.push({ name: `${value.is} (operation ${value.op})`, value, op: value.op });
  for (const [op, value] of Object.entries(run.loops ?? {})) parts.push({ name: `the carry of loop ${op}`, value });
  for (const [op, value] of Object.entries(run.retries ?? {}))
    parts.push({ name: `${value.is} (operation ${op})`, value });
  return parts;
}

function kib(bytes: number): string {
  return `${Math.ceil(bytes / 1024)} KiB`;
}
