/**
 * The data directory ("instance") of each member, as this node first met it, and how far its log was on disk. Another
 * directory under the same id is refused, and so is an older copy of the same one.
 *
 * A node whose directory was emptied or set back has forgotten entries that it acknowledged and votes that it gave.
 * Under its old id it could help to elect a leader that lacks committed entries. So the other members do not talk to it
 * until it joins under a new id.
 */
import { join } from "node:path";
import type { Index, NodeId } from "../../raft/types.ts";
import { readIfThere, replaceFile, replaceFileLater } from "./directory.ts";

/** The progress of the members is written at most this often. A copy of a directory that is newer than this may not be noticed. */
const progressMs = 30_000;

/** The form of an instance, in a handshake and in the file. */
export const instancePattern = /^[A-Za-z0-9-]{8,64}$/;

/** How far the log of a member goes, and up to which index it is certainly on its disk. */
export interface Progress {
  readonly lastIndex: Index;
  readonly flushedIndex: Index;
}

export class Instances {
  readonly #file: string | undefined;
  readonly #known: Map<NodeId, string>;
  readonly #progressFile: string | undefined;
  /** The log index up to which each member has had everything on its disk. */
  readonly #progress: Map<NodeId, Index>;
  #progressWrittenMs = -Infinity;
  #isProgressNew = false;
  #writing: Promise<void> = Promise.resolve();

  /**
   * @param dir the data directory; without it, the instances are kept only in memory
   * @throws Error if the file is damaged, because without it a node with an emptied disk could not be recognised
   */
  constructor(dir?: string) {
    this.#file = dir && join(dir, "instances.json");
    this.#progressFile = dir && join(dir, "progress.json");
    this.#known = this.#file === undefined ? new Map<NodeId, string>() : read(this.#file);
    this.#progress = this.#progressFile === undefined ? new Map<NodeId, Index>() : readProgress(this.#progressFile);
  }

  get(id: NodeId): string | undefined {
    return this.#known.get(id);
  }

  entries(): readonly (readonly [NodeId, string])[] {
    return [...this.#known];
  }

  /**
   * Whether this is the first instance of the member, or the same one again. The first is durable when this returns.
   */
  meet(id: NodeId, instance: string): boolean {
    const known = this.#known.get(id);
    if (known !== undefined) return known === instance;
    this.#known.set(id, instance);
    this.#write();
    return true;
  }

  /**
   * Notes the progress of a member.
   * @returns false if its log was longer before: its directory is an older copy. From now on it is refused
   */
  follow(id: NodeId, { lastIndex, flushedIndex }: Progress, nowMs: number): boolean {
    const before = this.#progress.get(id) ?? 0;
    if (lastIndex < before) {
      this.#known.set(id, `set-back-at-${lastIndex}`);
      this.#write();
      return false;
    }
    if (flushedIndex > before) {
      this.#progress.set(id, flushedIndex);
      this.#isProgressNew = true;
    }
    if (this.#isProgressNew && nowMs - this.#progressWrittenMs >= progressMs) {
      this.#progressWrittenMs = nowMs;
      this.#writing = this.#writing.then(() => this.#writeProgress());
    }
    return true;
  }

  /** Call it with removed ids. They are refused with any instance. */
  forget(ids: readonly NodeId[]): void {
    for (const id of ids) this.#progress.delete(id);
    const gone = ids.filter((id) => this.#known.delete(id));
    if (gone.length > 0) this.#write();
  }

  /** The progress is on disk when it resolves, if the disk works. */
  async close(): Promise<void> {
    await this.#writing;
    if (this.#isProgressNew) await this.#writeProgress();
  }

  #writeProgress(): Promise<void> {
    this.#isProgressNew = false;
    if (this.#progressFile === undefined) return Promise.resolve();
    const text = `${JSON.stringify(Object.fromEntries(this.#progress))}\n`;
    // After a failure, the next interval tries again.
    return replaceFileLater(this.#progressFile, text).catch(() => {
      this.#isProgressNew = true;
    });
  }

  #write(): void {
    if (this.#file !== undefined) replaceFile(this.#file, `${JSON.stringify(Object.fromEntries(this.#known))}\n`);
  }
}

function read(file: string): Map<NodeId, string> {
  const text = readIfThere(file);
  if (text === undefined) return new Map();
  try {
    const found = Object.entries(JSON.parse(text) as Record<string, unknown>);
    if (found.every(([, instance]) => typeof instance === "string" && instancePattern.test(instance)))
      return new Map(found as [NodeId, string][]);
  } catch {
    // Reported below. A damaged file must not pass for a missing one: every instance would be accepted again.
  }
  throw new Error(`${file} is damaged: it names the instance of each member, take it from another node's directory`);
}

/** A damaged file counts as empty: the node can start without it, and only misses older copies of directories. */
function readProgress(file: string): Map<NodeId, Index> {
  try {
    const found = Object.entries(JSON.parse(readIfThere(file) ?? "{}") as Record<string, unknown>);
    return new Map(found.filter((entry): entry is [NodeId, Index] => Number.isSafeInteger(entry[1])));
  } catch {
    return new Map();
  }
}

/** Log message of the member that notices it. */
export function setBackText(id: NodeId): string {
  return (
    `the data directory of node ${id} is an older copy: it lacks entries that ${id} had. It is refused; remove it ` +
    `(DELETE /cluster/members/${id}) and join with an empty directory under a new id`
  );
}

/** The reason that a node gets when it is refused because of its directory. */
export function strangerText(id: NodeId, by: NodeId): string {
  return (
    `node ${by} knows node ${id} with another data directory: this one was emptied, restored or copied, and has not what ` +
    `${id} acknowledged. Start ${id} on its own directory. If that is lost and the cluster has a leader, remove ${id} ` +
    `(DELETE /cluster/members/${id}) and join with an empty directory under a new id. If most disks are lost, keep the ` +
    `directory of ${by}, and rescue the cluster from it (slct backup --data-dir)`
  );
}
