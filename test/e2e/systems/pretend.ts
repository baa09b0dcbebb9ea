/**
 * Loaded with `--import`: makes a process take itself for one of the platform `PRETEND`, with the faults that Node has
 * there. It appends each write, sync and hard link to the file `PRETEND_CALLS`.
 */
import { ChildProcess } from "node:child_process";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
// Native code is chosen by the real platform.
import "level";
import "msgpackr";

const { PRETEND: platform, PRETEND_CALLS: calls = "" } = process.env;
Object.defineProperty(process, "platform", { value: platform });

const pathOf = (fd: unknown) => fs.readlinkSync(`/proc/self/fd/${String(fd)}`);
const note = (call: string, path: unknown) => fs.appendFileSync(calls, `${call} ${String(path)}\n`);
const refused = (call: string) => Object.assign(new Error(`EPERM: ${call}`), { code: "EPERM" });

function before(owner: object, name: string, look: (self: unknown, first: unknown) => void): void {
  const real = Reflect.get(owner, name) as (...args: unknown[]) => unknown;
  Reflect.set(owner, name, function (this: unknown, ...args: unknown[]) {
    look(this, args[0]);
    return real.apply(this, args);
  });
}

function onSync(fd: unknown): void {
  if (platform === "win32" && fs.fstatSync(fd as number).isDirectory()) throw refused("fsync");
  note("sync", pathOf(fd));
}

for (const name of ["fsync", "fsyncSync", "fdatasync"]) before(fs, name, (_, fd) => onSync(fd));
before(fs, "writev", (_, fd) => note("write", pathOf(fd)));
before(fs.promises, "link", (_, path) => note("link", path));

if (platform === "win32") {
  // A virus scanner has each new file open for a moment.
  const scanned = new Set<unknown>();
  const scan = (_: unknown, path: unknown) => {
    if (scanned.has(path) || fs.statSync(path as string).isDirectory()) return;
    scanned.add(path);
    throw refused("rename");
  };
  before(fs, "renameSync", scan);
  before(fs.promises, "rename", scan);
  const { mkdir } = fs.promises;
  Reflect.set(fs.promises, "mkdir", async (path: string, options: { recursive: true }) => {
    const made = await mkdir(path, options);
    return made && `\\\\?\\${made}`;
  });
  Reflect.set(ChildProcess.prototype, "kill", function (this: ChildProcess) {
    return process.kill(this.pid as number, "SIGKILL");
  });
}
syncBuiltinESMExports();
