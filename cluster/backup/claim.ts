/**
 * Keeps a copy of a data directory from writing to the backup of its original. Both have the same IDs, and may have the
 * same log. So before a node uploads, it stores where its directory is. A directory at another location was moved if
 * the original is gone. It is a copy if the original is still there, or responds to a question (presence.ts).
 *
 * A claim is msgpack of `{ url, host, path, inode }`.
 */
import { decode, encode } from "../codec.ts";
import { BackupError, ignoreBackupError } from "./errors.ts";
import type { BackupFolder } from "./folder.ts";
import { claimName } from "./names.ts";
import { hasResponse } from "./presence.ts";

/** Where a data directory is. */
export interface DirectoryLocation {
  readonly host: string;
  readonly path: string;
  /** A container gets another host name with each start, but its volume keeps this number. */
  readonly inode: string;
  /** Whether another directory of this machine has the same node, and can still be started. */
  readonly hasTwinAt: (path: string) => boolean;
}

type Stored = Omit<DirectoryLocation, "hasTwinAt"> & { readonly url: string };

export class Claim {
  readonly #folder: BackupFolder;
  readonly #writer: { readonly node: string; readonly mark: string };
  readonly #place: DirectoryLocation;
  /**
   * The original is not asked twice, because it would not respond during its next restart, and would lose its backup.
   */
  #hasResponded = false;

  constructor(
    folder: BackupFolder,
    writer: { readonly node: string; readonly mark: string },
    place: DirectoryLocation,
  ) {
    this.#folder = folder;
    this.#writer = writer;
    this.#place = place;
  }

  /** @throws BackupError if this directory is a copy; StoreError */
  async make(): Promise<void> {
    const { url } = this.#folder;
    const { host, path, inode } = this.#place;
    const last = await this.#read();
    // The claim in a copy of the backup says nothing about who writes to that copy.
    if (last?.url === url && (await this.#isInUse(last)))
      throw new BackupError(
        `${url} is the backup of ${last.path} on ${last.host}, and this directory is a copy of that one. ` +
          `Give the copy another backup-to, with slct config set or in embed. If it replaces the original, stop and remove that, and restart this node`,
      );
    await this.#folder.put(claimName(this.#writer.node), encode({ url, host, path, inode } satisfies Stored));
  }

  async #isInUse(last: Stored): Promise<boolean> {
    const { host, inode, hasTwinAt } = this.#place;
    if (hasTwinAt(last.path)) return true;
    if (last.host === host || last.inode === inode) return false;
    this.#hasResponded ||= await hasResponse(this.#folder.mailbox, this.#writer);
    return this.#hasResponded;
  }

  /** A claim that is damaged, or has a key that was removed, is replaced. */
  async #read(): Promise<Stored | undefined> {
    const content = await this.#folder.find(claimName(this.#writer.node)).catch(ignoreBackupError);
    return content && (decode(content) as Stored);
  }
}
