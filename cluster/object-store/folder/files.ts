/**
 * The calls that a folder makes to its file system, in this process or in a child process. Each does a bounded amount of
 * work, so that a slow disk can be told from one that hangs.
 */
import { fsync, type MakeDirectoryOptions } from "node:fs";
import * as fs from "node:fs/promises";
import { promisify } from "node:util";
import { SideProcess, type Target } from "../../side-process.ts";

export interface Files {
  open(path: string, flags: string, mode?: number): Promise<OpenFile>;
  stat(path: string): Promise<Stats>;
  entries(path: string): Promise<Entry[]>;
  mkdir(path: string, options: MakeDirectoryOptions): Promise<string | undefined>;
  rename(from: string, to: string): Promise<void>;
  unlink(path: string): Promise<void>;
  rmdir(path: string): Promise<void>;
}

export interface OpenFile {
  stat(): Promise<Stats>;
  /** @returns the next bytes, and none at the end of the file */
  read(bytesMax: number): Promise<Uint8Array>;
  /** Writes behind the bytes of the last call. */
  append(bytes: Uint8Array): Promise<void>;
  sync(): Promise<void>;
  close(): Promise<void>;
}

interface Kind {
  readonly isFile: boolean;
  readonly isDirectory: boolean;
  readonly isLink: boolean;
}

export interface Stats extends Kind {
  readonly size: number;
  readonly mtimeMs: number;
}

export interface Entry extends Kind {
  readonly name: string;
}

/** The most that one call reads or writes. */
export const chunkBytesMax = 256 * 1024;
/** A call that takes longer counts as hanging. */
const callSecondsMax = 10;
/** The limit for the two calls whose work grows with the data: the sync of a file, and the list of a folder. */
const longCallSecondsMax = 60;

type Read = { readonly buffer: Uint8Array; readonly bytesRead: number };

const bytesOf = ({ buffer, bytesRead }: Read) => buffer.subarray(0, bytesRead);

function withKind<T extends Record<"isFile" | "isDirectory" | "isSymbolicLink", () => boolean>>(one: T) {
  return { ...one, isFile: one.isFile(), isDirectory: one.isDirectory(), isLink: one.isSymbolicLink() };
}

export const ownFiles: Files = {
  async open(path, flags, mode) {
    const file = await fs.open(path, flags, mode);
    return {
      stat: () => file.stat().then(withKind),
      read: (bytesMax) => file.read(Buffer.alloc(bytesMax), 0, bytesMax, null).then(bytesOf),
      append: (bytes) => file.writeFile(bytes),
      // Under Yarn's Plug'n'Play, `file.sync` throws.
      sync: () => promisify(fsync)(file.fd),
      close: () => file.close(),
    };
  },
  stat: (path) => fs.stat(path).then(withKind),
  entries: async (path) => (await fs.readdir(path, { withFileTypes: true })).map(withKind),
  mkdir: fs.mkdir,
  rename: fs.rename,
  unlink: fs.unlink,
  rmdir: fs.rmdir,
};

/** @param secondsMax the limit of a short call */
export function filesApart(root: string, secondsMax = callSecondsMax): Files {
  const side = new SideProcess({ title: `slct: folder ${root}`, threads: 8 });
  const call = <T>(target: Target, ...given: unknown[]) => side.call(target, given, secondsMax) as Promise<T>;
  const longCall = <T>(target: Target, ...given: unknown[]) =>
    side.call(target, given, longCallSecondsMax) as Promise<T>;
  return {
    async open(...given) {
      const file = await call<number>("open", ...given);
      return {
        stat: () => call([file, "stat"]),
        read: (bytesMax) => call<Read>([file, "read"], bytesMax).then(bytesOf),
        append: (bytes) => call([file, "writeFile"], bytes),
        sync: () => longCall([file, "sync"]),
        close: () => call([file, "close"]),
      };
    },
    stat: (path) => call("stat", path),
    entries: (path) => longCall("readdir", path, { withFileTypes: true }),
    mkdir: (...given) => call("mkdir", ...given),
    rename: (...given) => call("rename", ...given),
    unlink: (path) => call("unlink", path),
    rmdir: (path) => call("rmdir", path),
  };
}
