/**
 * Values as a session has them: with the forms of protocol/large-values.ts for bytes and references.
 *
 * The host passes a reference on without reading the store, so a large value costs it no memory. The worker transfers it.
 * It passes an encoded value on in the same way, because only the worker has the codec.
 */
import type { Json } from "../../../protocol/responses.js";
import { isEncodedChannelValue } from "../../../protocol/encoded-values.js";
import { restore, store } from "../../../sdk/values/json.js";
import type { Command } from "./messages.js";

/** The values of other commands go to channels and variables, which have plain JSON. */
const withStoredValue: ReadonlySet<string> = new Set("call spawn resolve tell ask reply loop next end".split(" "));

/** A value of the worker, as `p` takes it. */
export function fromWire(value: Json | undefined = null): Json {
  return restore({ value }) as Json;
}

/** A value of `p`, as the worker gets it. */
export function toWire(value: unknown): Json {
  return isEncodedChannelValue(value) ? value : (store(value, "a value").value ?? null);
}

export function withOwnValue(command: Command): Command {
  const { Do, Value } = command;
  return Value !== undefined && withStoredValue.has(Do) ? { ...command, Value: fromWire(Value) } : command;
}
