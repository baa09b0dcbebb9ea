/**
 * The refusals that this node got from other members, and that must outlast a restart.
 *
 * Otherwise two nodes with emptied directories, which the third member has refused, would found an empty cluster as soon
 * as they start while that member is away.
 */
import { join } from "node:path";
import type { NodeId } from "../../raft/types.ts";
import { bans, type Ban } from "../links.ts";
import { readIfThere, replaceFile } from "./directory.ts";

export class Refusals {
  /** The file of the refusals. Undefined if they are kept only in memory. */
  readonly file: string | undefined;
  readonly #known: Map<NodeId, Ban>;

  /** @throws Error if the file is damaged */
  constructor(dir?: string) {
    this.file = dir && join(dir, "refusals.json");
    this.#known = this.file === undefined ? new Map<NodeId, Ban>() : read(this.file);
  }

  /** The members that have refused this node for this reason. */
  by(ban: Ban): readonly NodeId[] {
    return [...this.#known].filter(([, known]) => known === ban).map(([id]) => id);
  }

  /** Notes a refusal, which is durable when this returns. */
  note(by: NodeId, ban: Ban): void {
    if (this.#known.get(by) === ban) return;
    this.#known.set(by, ban);
    if (this.file !== undefined) replaceFile(this.file, `${JSON.stringify(Object.fromEntries(this.#known))}\n`);
  }
}

function read(file: string): Map<NodeId, Ban> {
  try {
    const found = Object.entries(JSON.parse(readIfThere(file) ?? "{}") as Record<NodeId, Ban>);
    if (found.every(([, ban]) => bans.includes(ban))) return new Map(found);
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof TypeError)) throw error;
  }
  throw new Error(`${file} is damaged: it names the members that refused this node. Delete it while all members run`);
}
