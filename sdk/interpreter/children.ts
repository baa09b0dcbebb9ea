/**
 * The record of a run whose children may have to be cancelled. operations.ts and calls.ts decide when.
 */
import type { Named } from "./open.ts";

export interface Children {
  /** The children that are cancelled when a part of this run ends, by their IDs. */
  readonly owned: Map<string, ChildOwner>;
  /** The unfinished calls that an interruption cancels, by the IDs of their children: see calls.ts. */
  readonly calls: Map<string, Pick<Named, "op" | "branch">>;
  /** The children that the code may still cancel, and that another run may own: those with a chosen key, or of a fork. */
  readonly keyed: Set<string>;
  /** The children with IDs from the code that this run has started itself. Nothing tells which a compensation reverses. */
  readonly named: Set<string>;
}

export function ensureChildren(run: { children: Children | undefined }): Children {
  return (run.children ??= { owned: new Map(), calls: new Map(), keyed: new Set(), named: new Set() });
}

/** The part of a run with which a child ends: its `p.call`, or the `p.scope` in which it was spawned. */
export interface ChildOwner {
  readonly kind: "call" | "scope";
  /** The child is cancelled when an operation ends whose name is a prefix of this one. */
  readonly op: string;
}
