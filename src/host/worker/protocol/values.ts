/**
 * Values as a session has them: JSON with forms, which the host passes on unchanged.
 *
 * The host passes a reference on without reading the store, so a large value costs it no memory. The worker transfers it.
 * It passes an encoded value on in the same way, because only the worker has the codec.
 */
import type { Json } from "../../../../protocol/http/responses.ts";
import { fromStored, passing, toStored } from "../../../../sdk/values/stored/json.ts";
import type { Command } from "./messages.ts";

/** The values of these commands are the user's. Those of others, such as the headers, have a fixed shape. */
const withValue: ReadonlySet<string> = new Set(
  "call spawn resolve tell ask reply loop next end close cancel".split(" "),
);

/** A value of the worker, as `p` takes it. */
export function fromWire(value: Json | undefined = null): Json {
  return fromStored(value, passing);
}

/** A value of `p`, as the worker gets it. */
export function toWire(value: unknown): Json {
  return toStored(value, "a value");
}

export function withOwnValue(command: Command): Command {
  const { Do, Value } = command;
  if (Do === "vars") {
    const vars = Object.entries(Value as Record<string, Json>).map(([name, json]) => [name, fromWire(json)] as const);
    return { ...command, Value: Object.fromEntries(vars) };
  }
  return Value !== undefined && withValue.has(Do) ? { ...command, Value: fromWire(Value) } : command;
}
