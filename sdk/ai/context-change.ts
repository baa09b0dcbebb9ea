/**
 * Whether `prepareStep` has changed a context, in a form for the journal.
 *
 * A context often has keys and connections. So nothing of it is stored, and a changed one is only marked as `live`.
 */
import { copyOf } from "../values/json.js";
import { isRecord } from "../values/options.js";
import { isPlainObject, isStorable } from "./plain.js";

export type ContextChange =
  | { readonly is: "same" | "live" }
  // Only workers of 0.4.0 write these.
  | { readonly is: "value"; readonly value?: unknown }
  | { readonly is: "object"; readonly members: readonly (readonly [name: string, change: ContextChange])[] };

/** Deeper objects that JSON cannot hold are compared by identity. */
const depthMax = 4;

/** The parts of a context, for a comparison. They stay as they are if `prepareStep` changes the context in place. */
export function snapshotOf(context: unknown, depthLeft = depthMax): unknown[] {
  if (isStorable(context)) return [JSON.stringify(context)];
  if (depthLeft === 0 || !isPlainObject(context)) return [context];
  return Object.entries(context).flatMap(([name, member]) => [name, ...snapshotOf(member, depthLeft - 1)]);
}

export function contextChange(before: readonly unknown[], context: unknown): ContextChange {
  const after = snapshotOf(context);
  const isSame = after.length === before.length && after.every((part, at) => Object.is(part, before[at]));
  return { is: isSame ? "same" : "live" };
}

export function needsLive(change: ContextChange | undefined): boolean {
  return change?.is === "object" ? change.members.some(([, one]) => needsLive(one)) : change?.is === "live";
}

/** @param live the context that `prepareStep` has returned, if the change {@link needsLive} */
export function changedContext(change: ContextChange, { before, live }: { before: unknown; live: unknown }): unknown {
  switch (change.is) {
    case "same":
      return before;
    case "live":
      // The next call of `prepareStep` may change it in place, and then fail.
      return isStorable(live) ? copyOf(live) : live;
    case "value":
      return copyOf(change.value);
    case "object": {
      const members = change.members.map(([name, one]) => {
        const sources = { before: memberOf(before, name), live: memberOf(live, name) };
        return [name, changedContext(one, sources)] as const;
      });
      return Object.fromEntries(members);
    }
  }
}

function memberOf(value: unknown, name: string): unknown {
  return isRecord(value) ? value[name] : undefined;
}
