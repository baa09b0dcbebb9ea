/**
 * What a value counts for in the memory of a host. Its length is not enough: parsed, each `{},` takes twenty times as much.
 */
import type { JournalEntry } from "../../../../runs/format/run.ts";
import { lengthOf } from "../../../../sdk/interpreter/for-worker.ts";
import { SlctError } from "../../../../sdk/values/errors.ts";
import { hasResult, smallLengthMax } from "../../../../sdk/values/stored/shelf.ts";

const brace = 0x7b;
const bracket = 0x5b;
const comma = 0x2c;
const containerWeight = 40;
const itemWeight = 4;
/** An entry of a journal without its result. */
const bareEntryWeight = 250;

export function weightOf(json: string): number {
  let weight = json.length;
  for (let at = 0; at < json.length; at++) {
    const code = json.charCodeAt(at);
    if (code === comma) weight += itemWeight;
    else if (code === brace || code === bracket) weight += containerWeight;
  }
  return weight;
}

/** Whether a worker drops the result of this entry from memory when it is no longer among the newest. */
export function hasPassingResult(entry: JournalEntry): boolean {
  return hasResult(entry) && lengthOf(entry) > smallLengthMax;
}

/** What an entry weighs as long as its run is in memory. */
export function lastingWeightOf(entry: JournalEntry): number {
  return hasPassingResult(entry) ? bareEntryWeight : weightOf(JSON.stringify(entry));
}

export function tooLarge(id: string, weightMax: number): SlctError {
  const size = `run ${id} needs more than the ${Math.floor(weightMax / 2 ** 20)} MiB that a host keeps for one run`;
  return new SlctError("too_large", `${size}. Use a loop or children, or give the host more memory`);
}
