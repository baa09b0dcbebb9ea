/** CPU, memory, open files and disk space of processes. It reads /proc, which only Linux has. */
import { existsSync, readFileSync, readdirSync, statSync, statfsSync } from "node:fs";
import { join } from "node:path";

const ticksPerSecond = 100;
const pageBytes = 4096;
const tmpfs = 0x01021994;

export interface ProcessUsage {
  readonly cpuSeconds: number;
  readonly rssMiB: number;
  /** Memory without mapped files: the system can free their pages when it needs memory. */
  readonly ownMiB: number;
  readonly openFiles: number;
}

export function usageOf(pid: number): ProcessUsage {
  const fields = statOf(pid);
  const [, resident = NaN, ofFiles = NaN] = readFileSync(`/proc/${pid}/statm`, "utf8").split(" ").map(Number);
  return {
    cpuSeconds: (Number(fields[11]) + Number(fields[12])) / ticksPerSecond,
    rssMiB: (resident * pageBytes) / 2 ** 20,
    ownMiB: ((resident - ofFiles) * pageBytes) / 2 ** 20,
    openFiles: readdirSync(`/proc/${pid}/fd`).length,
  };
}

/** CPU time of a process and its children, also of those that have ended. PostgreSQL has one for each connection. */
export function treeCpuSeconds(pid: number): number {
  let ticks = 0;
  for (const one of [...childrenOf(pid), pid]) {
    try {
      for (const field of statOf(one).slice(11, 15)) ticks += Number(field);
    } catch {
      // The child ended after it was listed. Its time is now in the fields of the parent.
    }
  }
  return ticks / ticksPerSecond;
}

/** The fields after the name of the program, which is in brackets and may contain spaces. */
function statOf(pid: number): string[] {
  return readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1)?.split(" ") ?? [];
}

/** Bytes that all processes have written to the device of `dir`; NaN if it is no block device. */
export function deviceWrittenBytes(dir: string): number {
  const { dev } = statSync(dir);
  const file = `/sys/dev/block/${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >> 12) & 0xfff00)}/stat`;
  return existsSync(file) ? Number(readFileSync(file, "utf8").trim().split(/\s+/)[6]) * 512 : NaN;
}

/** Running child processes, in the order in which they were started. */
export function childrenOf(pid: number): number[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean).map(Number);
}

/** CPU time of this process, which makes the load. */
export function ownCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

/** Bytes on disk below `dir`. A running node deletes files and folders during the count, and those count as empty. */
export function diskBytes(dir: string): number {
  let bytes = 0;
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    const path = join(dir, entry.name);
    try {
      if (entry.isDirectory()) bytes += diskBytes(path);
      else if (entry.isFile()) bytes += statSync(path).blocks * 512;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
  }
  return bytes;
}

/** @throws Error when `dir` is in memory, where a sync costs nothing */
export function assertOnDisk(dir: string): void {
  if (statfsSync(dir).type === tmpfs) throw new Error(`${dir} is in memory: give a directory on a disk with --data`);
}

/** The value of `name` in Prometheus text; NaN when it is not there. */
export function metric(text: string, name: string): number {
  const line = text.split("\n").find((one) => one.startsWith(`${name} `));
  return line === undefined ? NaN : Number(line.slice(name.length + 1));
}
