/**
 * The format of streams, and the rule that tells which values are void.
 *
 * A stream is a sequence of channels that belong to its run. Each is closed with a batch of values, and named after the
 * offset of the first one. Most writes of a batch leave `Data` as it is, so the channels have the true length of a
 * stream.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import { isEnvelope, type Batch, type Envelope } from "../run.ts";

/** A value of a stream. */
export interface StreamValueOut {
  readonly Offset: number;
  readonly Value: Json;
  /**
   * The operation and the name of the value's step. Both are empty if the stream does not have them.
   */
  readonly Step: string;
  readonly StepName: string;
  /** The values of earlier attempts of this step are void. */
  readonly Attempt: number;
  /** This mark tells the run from other runs that had or will have its ID. */
  readonly Run: string;
  /** Operations of steps and loops whose earlier values are void. */
  readonly Voids?: readonly string[];
}

/** A batch of values that a codec hides. */
export interface StreamBatchOut {
  /** The offset of the first value. */
  readonly Offset: number;
  readonly Encoded: Envelope;
}

/** A page of a stream. It has values or batches, never both. */
export interface StreamOut {
  /** This mark tells the run from other runs with its ID. Pass it as `run`. */
  readonly Run: string;
  readonly Values: readonly StreamValueOut[];
  readonly Batches?: readonly StreamBatchOut[];
  /** The `from` of the next request. */
  readonly Next: number;
  /** The page is full, and more is stored. */
  readonly More: boolean;
  /** The run has ended, and this is the last page. */
  readonly Ended: boolean;
}

const reserved = 100_000;

/**
 * While a step publishes, `Data.streams` has this offset instead of the length. Code that does not look for the true
 * end continues there. So it overwrites nothing, and readers skip the gap.
 */
export function offsetAfterGap(length: number): number {
  return length - (length % reserved) + reserved;
}

export function isBatch(value: unknown): value is Batch | Envelope {
  return isEnvelope(value) || (Array.isArray(value) && value.length > 0 && value.every((item) => Array.isArray(item)));
}

/**
 * The mark that tells a run from others with its ID.
 *
 * @param life a number that the engine gives no other state
 */
export function runMark(createdAtMs: number, life?: number): string {
  return [createdAtMs, life ?? []].flat().join("-");
}

/** A mark can lack its second part, because a state may have no `life`. */
export function isSameRun(one: string, other: string): boolean {
  return one === other || one.startsWith(`${other}-`) || other.startsWith(`${one}-`);
}

/** The message of `not_found` for a reader whose run is gone. */
export function replacedText(id: string): string {
  return `The run that this reader began with is gone, and a new run has the ID ${JSON.stringify(id)}. Read that from the beginning.`;
}

/** Where a value of a stream comes from. */
export interface Provenance {
  /** The operation of the step that published the value. It is empty if the stream does not have it. */
  readonly step: string;
  /** This number grows with each attempt of that step, even after a crash and after a retry of the run. */
  readonly attempt: number;
  /** Operations of other steps and of loops whose earlier values are void. */
  readonly voids?: readonly string[] | undefined;
}

/** Whether a value of a stream makes an earlier one void, because its step runs again or a retry has gone back before it. */
export function supersedes(later: Provenance, earlier: Provenance): boolean {
  const isSameStep = later.step === earlier.step || later.step === "" || earlier.step === "";
  const isNamed = (op: string) => earlier.step === op || earlier.step.startsWith(`${op}@`);
  return (isSameStep && later.attempt > earlier.attempt) || (later.voids?.some(isNamed) ?? false);
}

/** Adds operations to what the next value of each of these streams declares void. */
export function withVoids(voids: Voids = {}, streams: Iterable<string>, ops: readonly string[]): Voids {
  const all = new Map(Object.entries(voids));
  for (const name of ops.length > 0 ? streams : []) all.set(name, [...new Set([...(all.get(name) ?? []), ...ops])]);
  return Object.fromEntries(all);
}

type Voids = { readonly [stream: string]: readonly string[] };
