/**
 * Lets a step find out whether its result can be stored, before it returns it. A result that the service refuses pauses
 * the run, which is wrong if an outside party decides its size.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import { inlineBytesMax, storeAdvice, valueBytesMax } from "../../../protocol/large-values.ts";
import { utf8Length } from "../../values/stored/bytes.ts";
import type { Coding } from "../../values/codecs/coding.ts";
import { inlineValuesMax, sizeOf, sizeText } from "../../values/stored/size.ts";
import { measure } from "../../values/stored/walk.ts";
import type { StepContext } from "../context.ts";

/** The key in a step's context that tells how its result is written. `import` and `require` get the same symbol. */
export const codingOfStep = Symbol.for("slct.coding");

const mebibyte = 1024 * 1024;
/** By default the service takes 4 MiB in a commit. A commit holds more than the result, and a codec adds a third. */
const loggedBytesMax = { plain: 3.5 * mebibyte, encoded: 2.5 * mebibyte } as const;
/** By default the service takes 50,000 JSON values for each 256 KiB of a commit. Some are left for the rest of it. */
const loggedValuesMax = { count: 49_000, perBytes: 256 * 1024 } as const;

export interface Excess {
  /** The end of a sentence about the result, such as `has 5 MiB, and at most 3.5 MiB can be stored`. */
  readonly text: string;
  /** What an operator can do about it. */
  readonly advice?: string;
}

/** Says why `result` cannot be stored. Undefined if it fits. */
export async function excessOf(step: StepContext, result: Json): Promise<Excess | undefined> {
  const { store, codecs, options = {} } = (step as StepContext & { readonly [codingOfStep]: Coding })[codingOfStep];
  const text = JSON.stringify(result);
  const bytes = utf8Length(text);
  const isLarge = bytes > inlineBytesMax || measure(result).values > inlineValuesMax;
  if (isLarge && (await store?.exists(options))) return excessOfBytes(sizeOf(result, text), valueBytesMax);

  // The service does not parse what a codec has written, so it counts no values there.
  const isEncoded = codecs.length > 0;
  const excess =
    excessOfBytes(bytes, loggedBytesMax[isEncoded ? "encoded" : "plain"]) ??
    (isEncoded ? undefined : excessOfValues(result, bytes));
  return excess && isLarge ? { ...excess, advice: storeAdvice } : excess;
}

function excessOfBytes(bytes: number, bytesMax: number): Excess | undefined {
  if (bytes <= bytesMax) return undefined;
  return { text: `has ${sizeText(bytes)}, and at most ${sizeText(bytesMax)} can be stored` };
}

function excessOfValues(result: Json, bytes: number): Excess | undefined {
  const countMax = loggedValuesMax.count * (1 + Math.floor(bytes / loggedValuesMax.perBytes));
  const count = measure(result).values;
  return count > countMax ? { text: `has ${count} JSON values, and at most ${countMax} can be stored` } : undefined;
}
