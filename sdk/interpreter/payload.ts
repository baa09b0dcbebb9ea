/**
 * The size of a put-back and its largest part, for a warning, and for when the service refuses it.
 */
import type { Commit } from "./commit.js";
import type { Effect } from "./run.js";

interface Part {
  readonly name: string;
  readonly value: unknown;
  /** The operation, if it is an entry of the journal. */
  readonly op?: string;
  readonly effect?: Effect;
}

/** Sizes above which the worker warns, once for each. The service refuses more than 4 MiB by default. */
const warningSizes = [3, 2, 1, 0.5].map((mib) => mib * 1024 * 1024);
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

/** The part that has the most values. */
export function fullestPart(commit: Commit): Part & { readonly values: number } {
  const { size, ...part } = largest(commit, valuesOf);
  return { ...part, values: size };
}

export const sizeAdvice = "keep what is big elsewhere, and its name here";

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
  if ("result" in data) return [...parts, { name: "its result", value: data.result }];
  parts.push({ name: "its input", value: data.input });
  for (const value of journal?.add ?? data.journal)
    parts.push({ name: `${value.is} (operation ${value.op})`, value, op: value.op });
  for (const [op, value] of Object.entries(data.loops ?? {})) parts.push({ name: `the carry of loop ${op}`, value });
  for (const [op, value] of Object.entries(data.retries ?? {}))
    parts.push({ name: `${value.is} (operation ${op})`, value });
  return parts;
}

function kib(bytes: number): string {
  return `${Math.ceil(bytes / 1024)} KiB`;
}
