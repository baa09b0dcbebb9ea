/**
 * The size of a put-back and its largest part, for a warning, and for when the service refuses it.
 */
import { runOf, type JournalEntry } from "../../protocol/run.js";
import type { SlctError } from "../values/errors.js";
import type { Commit } from "./commit.js";
import type { Effect } from "./run.js";

interface Part {
  readonly name: string;
  readonly value: unknown;
  /** The operation, if it is an entry of the journal. */
  readonly op?: string;
  readonly effect?: Effect;
}

const mebibyte = 1024 * 1024;
/** Sizes above which the worker warns, once for each. The service refuses more than 4 MiB by default. */
const warningSizes = [3, 2, 1, 0.5].map((mib) => mib * mebibyte);
/** A UTF-16 unit has at most 3 bytes in UTF-8. */
const unitBytesMax = 3;
const encoder = new TextEncoder();

export function bytesOf(value: unknown): number {
  const text = JSON.stringify(value) as string | undefined;
  if (text === undefined) return 0;
  // Encoding makes a copy, so small texts are only estimated.
  return text.length * unitBytesMax < (warningSizes.at(-1) as number) ? text.length : encoder.encode(text).length;
}

/** The highest of these sizes that `bytes` has reached. */
export function warningSize(bytes: number): number | undefined {
  return warningSizes.find((step) => bytes >= step);
}

/** `612 KiB, most of it step "fetch" (operation 3) with 580 KiB` */
export function describeSize(bytes: number, commit: Commit): string {
  const { name, size } = largest(commit, bytesOf);
  return `${kib(bytes)}, most of it ${name} with ${kib(size)}`;
}

/** `the result of step render (operation 3) has 9.5 MiB`, or the number of parts if none of them is to blame. */
export function describeExcess(bytes: number, commit: Commit): string {
  const { name, size, op } = largest(commit, bytesOf);
  const what =
    op !== undefined && name.startsWith("step ") ? `the result of ${name}` : name.replace(/^its /, "the run's ");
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

export const sizeAdvice = "store large values elsewhere, and keep only their names in the run";

/** Whether the service has refused a request for the JSON values in it, and not for the length of a list or for a quota. */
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
  for (const value of entries) parts.push({ name: `${value.is} (operation ${value.op})`, value, op: value.op });
  for (const [op, value] of Object.entries(run.loops ?? {})) parts.push({ name: `the carry of loop ${op}`, value });
  for (const [op, value] of Object.entries(run.retries ?? {}))
    parts.push({ name: `${value.is} (operation ${op})`, value });
  return parts;
}

export function sizeText(bytes: number): string {
  return bytes < mebibyte ? kib(bytes) : `${Number((bytes / mebibyte).toFixed(1))} MiB`;
}

function kib(bytes: number): string {
  return `${Math.ceil(bytes / 1024)} KiB`;
}
