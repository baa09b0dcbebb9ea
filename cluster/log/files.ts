/**
 * The file operations that the log needs, as an interface, so that tests can make each of them fail.
 *
 * A write is durable when it resolves: by O_DSYNC on Linux, elsewhere by fdatasync (docs/decisions/006-log-sync.md). A
 * new file is filled with zeros first, so that later writes change no metadata.
 */
import { close, constants, fdatasync, fstatSync, openSync, readSync } from "node:fs";
import { open, readdir, rm } from "node:fs/promises";
import { promisify } from "node:util";
import { move, syncDirectory, syncHandle } from "../disk/directory.js";
import { lockDirectory, type DirectoryLock } from "../disk/lock.js";
import { writeAll } from "../disk/write.js";

export interface LogFile {
  readonly path: string;
  readonly bytes: number;
  /** Durable when it resolves. After a rejected write, all, none or part of it may be on disk. */
  write(buffers: readonly Uint8Array[], position: number): Promise<void>;
  /** Fills `target` with the bytes at `position`. @throws Error when the file is too short */
  read(target: Uint8Array, position: number): void;
  close(): Promise<void>;
}

export interface Files {
  /** Locks the directory for this process, and creates it if it is new. @throws StorageError `in_use` */
  lock(dir: string): Promise<DirectoryLock>;
  /** Names in `dir`, sorted. */
  list(dir: string): Promise<string[]>;
  /** Creates a file of `bytes` zeros. Its content is durable when it resolves, its name after {@link syncDirectory}. */
  create(path: string, bytes: number): Promise<void>;
  open(path: string): Promise<LogFile>;
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
  syncDirectory(path: string): Promise<void>;
}

const fillBytes = 1024 * 1024;
const closeFile = promisify(close);
const syncFile = promisify(fdatasync);

export const diskFiles: Files = {
  lock: lockDirectory,

  async list(dir) {
    return (await readdir(dir)).sort();
  },

  async create(path, bytes) {
    const file = await open(path, "wx", 0o600);
    try {
      const zeros = Buffer.alloc(Math.min(fillBytes, bytes));
      for (let at = 0; at < bytes;) {
        const { bytesWritten } = await file.write(zeros, 0, Math.min(zeros.length, bytes - at), at);
        at += bytesWritten;
      }
      await syncHandle(file);
    } finally {
      await file.close();
    }
  },

  // eslint-disable-next-line @typescript-eslint/require-await -- the interface is asynchronous, for tests
  async open(path) {
    return new DiskFile(path);
  },

  rename: move,

  remove(path) {
    return rm(path);
  },

  syncDirectory,
};

class DiskFile implements LogFile {
  readonly path: string;
  readonly bytes: number;
  readonly #fd: number;
  /** On macOS O_DSYNC leaves data in the cache of the drive, and on Windows Node does not have it. */
  readonly #hasDsync = process.platform === "linux";

  constructor(path: string) {
    this.path = path;
    this.#fd = openSync(path, constants.O_RDWR | (this.#hasDsync ? constants.O_DSYNC : 0));
    this.bytes = fstatSync(this.#fd).size;
  }

  write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    const written = writeAll(this.#fd, buffers, position);
    return this.#hasDsync ? written : written.then(() => syncFile(this.#fd));
  }

  read(target: Uint8Array, position: number): void {
    for (let at = 0; at < target.length;) {
      const count = readSync(this.#fd, target, at, target.length - at, position + at);
      if (count === 0) throw new Error(`${this.path} ends at ${position + at}`);
      at += count;
    }
  }

  close(): Promise<void> {
    return closeFile(this.#fd);
  }
}
