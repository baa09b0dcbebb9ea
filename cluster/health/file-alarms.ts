/**
 * The alarms about the files that a node reads again: one of them is wrong, or the members have different tokens.
 */
import type { NodeId } from "../../raft/types.ts";
import type { Alarms } from "./alarms.ts";

export interface FileStatus {
  /** A message that says which file is wrong, and why. Undefined if all files are right. */
  readonly problem: string | undefined;
  /** Fingerprint of the tokens in use; undefined without tokens. */
  readonly tokens: string | undefined;
}

/** An operator needs some time to copy a new file to all nodes. */
const differMsMax = 10_000;

export class FileAlarms {
  readonly #alarms: Alarms;
  /** Since when the tokens differ, by the monotonic clock. */
  #differSinceMs: number | undefined;

  constructor(alarms: Alarms) {
    this.#alarms = alarms;
  }

  /** @param others the fingerprints of the members that respond and have tokens */
  check({ problem, tokens }: FileStatus, others: ReadonlyMap<NodeId, string>, nowMs: number): void {
    if (problem === undefined) this.#alarms.clear("bad_file");
    else this.#alarms.raise("bad_file", problem);
    const differing = [...others].flatMap(([id, theirs]) => (tokens === undefined || theirs === tokens ? [] : [id]));
    this.#differSinceMs = differing.length === 0 ? undefined : (this.#differSinceMs ?? nowMs);
    if (this.#differSinceMs === undefined) this.#alarms.clear("tokens_differ");
    else if (nowMs - this.#differSinceMs >= differMsMax) {
      const about = `this node has other tokens than ${differing.join(", ")}: copy the right --tokens-file to all nodes`;
      this.#alarms.raise("tokens_differ", about);
    }
  }
}
