/**
 * Temporary directories of commands. A command that is killed cannot remove its own, so the next one at that place does.
 */
import { hash } from "node:crypto";
import { lstat, mkdtemp, readdir, rm, utimes } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";

export const scratchPrefix = ".slct-scratch-";

/** A directory in use is touched this often, because a process on another machine cannot see whether its owner runs. */
const touchMs = 60_000;
const untouchedMsMax = 3_600_000;

const machine = hash("sha256", hostname()).slice(0, 8);
/** Names this process among those of all machines. */
export const thisProcess = `${machine}-${process.pid}`;

/** @param name a {@link thisProcess} @returns undefined if it ran on another machine */
export function isRunning(name: string): boolean | undefined {
  const [, pid] = new RegExp(`^${machine}-(\\d+)`).exec(name) ?? [];
  if (pid === undefined) return undefined;
  try {
    return process.kill(Number(pid), 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

/** Gives `use` a new directory in `parent`, and removes it afterwards. */
export async function withScratch<T>(parent: string, use: (dir: string) => Promise<T>): Promise<T> {
  await removeAbandoned(parent);
  const dir = await mkdtemp(join(parent, `${scratchPrefix}${thisProcess}-`));
  const touch = () => void utimes(dir, new Date(), new Date()).catch(() => undefined);
  const timer = setInterval(touch, touchMs).unref();
  try {
    return await use(dir);
  } finally {
    clearInterval(timer);
    await rm(dir, { recursive: true, force: true });
  }
}

async function removeAbandoned(parent: string): Promise<void> {
  const names = await readdir(parent).catch(() => []);
  for (const name of names.filter((one) => one.startsWith(scratchPrefix))) {
    const path = join(parent, name);
    try {
      const isOld = Date.now() - (await lstat(path)).mtimeMs > untouchedMsMax;
      if (isOld || isRunning(name.slice(scratchPrefix.length)) === false) await rm(path, { recursive: true });
    } catch {
      // The command that made the directory has removed it meanwhile, or the directory belongs to another user.
    }
  }
}
