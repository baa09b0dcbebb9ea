/**
 * How `prepareStep` has changed a context, in a form for the journal.
 *
 * A context often has keys and connections. So the journal only marks the changed fields as `live`, and has none of
 * their values.
 */
import { copyOf } from "../../values/stored/json.ts";
import { isRecord } from "../../values/options.ts";
import { isPlainObject } from "../../values/stored/classes.ts";
import { isStorable } from "../agent/plain.ts";

export type ContextChange =
  | { readonly is: "same" }
  | { readonly is: "live" }
  /** Only stored runs have this form. */
  | { readonly is: "value"; readonly value?: unknown }
  | { readonly is: "object"; readonly members: readonly (readonly [name: string, change: ContextChange])[] };

/** A record of a context, which stays the same even if `prepareStep` changes the context in place. */
export interface Snapshot {
  readonly members?: ReadonlyMap<string, Snapshot>;
  /** The JSON of the value, or the value itself if it has none. */
  readonly mark?: unknown;
}

/** Deeper objects are compared as a whole. */
const depthMax = 4;

export function snapshotOf(context: unknown, depthLeft = depthMax): Snapshot {
  if (depthLeft === 0 || !isPlainObject(context)) return { mark: markOf(context) };
  const members = Object.entries(context).map(([name, member]) => [name, snapshotOf(member, depthLeft - 1)] as const);
  return { members: new Map(members) };
}

function markOf(value: unknown): unknown {
  return isStorable(value) ? JSON.stringify(value) : value;
}

export function contextChange(before: Snapshot | undefined, after: unknown): ContextChange {
  if (before?.members && isPlainObject(after)) {
    const known = before.members;
    const members = Object.entries(after).map(
      ([member, one]) => [member, contextChange(known.get(member), one)] as const,
    );
    const isSame = members.length === known.size && members.every(([, change]) => change.is === "same");
    return isSame ? { is: "same" } : { is: "object", members };
  }
  return { is: before && !before.members && Object.is(before.mark, markOf(after)) ? "same" : "live" };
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
      // The value is copied, because the next call of `prepareStep` may change it in place, and then fail.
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
