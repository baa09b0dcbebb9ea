/**
 * Keeps what the schema of a signal, a request or a channel has made of a value. A replay takes that from the journal,
 * because a schema may read the clock, draw an ID, or change with a deployment.
 */
import { step } from "../../interpreter/for-code.ts";
import { inlineBytesMax } from "../../../protocol/large-values.ts";
import type { KeptOutput, Stored } from "../../../runs/format/run.ts";
import { validateStored, type ChannelLike, type Read } from "../../values/channel.ts";
import { isTypeOnly } from "../../values/shape.ts";
import { depthMax, walk } from "../../values/stored/walk.ts";
import type { Instance } from "../replay/instance.ts";

/** The service takes 50,000 JSON values in a small commit, which also has the value as it came. */
const valuesMax = 10_000;

interface Arrival {
  /** The select that has received the value. */
  readonly op: string;
  readonly stored: Stored;
  readonly read: Read;
}

/** Gives a promise if the schema is asynchronous. A step then stores its output. @throws SlctError `invalid_value` */
export function outputOf<Out>({ run }: Instance, chan: ChannelLike<never, Out>, arrival: Arrival): Out | Promise<Out> {
  const { op, stored, read } = arrival;
  const schema = typeof chan === "string" ? undefined : chan?.schema;
  if (schema === undefined || isTypeOnly(schema)) return read(stored) as Out;
  const known = run.journal.get(op)?.output;
  if (known !== undefined) return read(known === true ? stored : known) as Out;
  const made = validateStored(chan, stored, read);
  const output = made instanceof Promise || run.isReplay ? undefined : storable(made, stored);
  if (output === undefined) return made;
  step(run, { kind: "output", op, output });
  return output === true ? made : (read(output) as Out);
}

/** Undefined for an output that would not come back as it is, or that could make the commit too large. */
function storable(made: unknown, given: Stored): KeptOutput | undefined {
  try {
    const { json, values } = walk(made, { depthMax: depthMax - 1, isExact: true });
    const text = JSON.stringify(json);
    if (!given.dates && text === JSON.stringify(given.value)) return true;
    return values > valuesMax || text.length > inlineBytesMax ? undefined : { value: json };
  } catch {
    return undefined;
  }
}
