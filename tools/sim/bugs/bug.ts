/**
 * A planted bug: one piece of production source, replaced by a wrong one. The simulator must find it.
 *
 * mutant.ts makes a copy of the sources with the bug in it, so production code needs no switches.
 */
import type { StoreKind } from "../config.ts";

export interface Bug {
  readonly name: string;
  /** Source file, from the root of the repository. */
  readonly file: string;
  /** The text to replace. It occurs exactly once in the file. */
  readonly find: string;
  readonly replace: string;
  /** What goes wrong. */
  readonly why: string;
  /** The kind of store that a run needs to show the bug. */
  readonly store?: StoreKind;
}
