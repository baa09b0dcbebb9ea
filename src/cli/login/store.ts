/**
 * The sign-ins of the command, in `slct/logins.json` below the user's configuration directory. Only the user can read it.
 */
import { mkdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { replaceFile } from "../../../cluster/disk/directory.ts";
import type { Login } from "../../../login/login.ts";
import type { Invocation } from "../invocation.ts";
import { UsageError } from "../errors.ts";
import { configDirOf } from "../settings.ts";

export interface SavedLogin extends Login {
  /** The token goes only to these addresses, and only while they belong to this cluster. */
  readonly endpoints: readonly string[];
  readonly clusterId: string | undefined;
}

/** A renewal takes at most two requests of 5 s. An older lock is that of a command that was killed. */
const lockMsMax = 15_000;
const lockPauseMs = 50;

export class Logins {
  readonly #dir: string;
  readonly #file: string;

  constructor(env: Invocation["env"]) {
    this.#dir = configDirOf(env);
    this.#file = join(this.#dir, "logins.json");
  }

  /** The sign-in that was made for all of these endpoints. @throws UsageError */
  find(endpoints: readonly string[]): SavedLogin | undefined {
    return this.#all().find((login) => endpoints.every((one) => login.endpoints.includes(one)));
  }

  /**
   * Removes the sign-ins of any of these endpoints, and stores `next` in their place. Call it within {@link exclusive}.
   * @returns the removed ones
   */
  replace(endpoints: readonly string[], next?: SavedLogin): SavedLogin[] {
    const all = this.#all();
    const removed = all.filter((login) => endpoints.some((one) => login.endpoints.includes(one)));
    const kept = [...all.filter((login) => !removed.includes(login)), ...(next ? [next] : [])];
    if (kept.length === 0) rmSync(this.#file, { force: true });
    else replaceFile(this.#file, `${JSON.stringify(kept, null, 2)}\n`);
    return removed;
  }

  /** Runs while no other command changes the file. */
  async exclusive<T>(run: () => T | Promise<T>): Promise<T> {
    mkdirSync(this.#dir, { recursive: true, mode: 0o700 });
    const lock = `${this.#file}.lock`;
    while (!tryLock(lock)) await pause(lockPauseMs);
    try {
      return await run();
    } finally {
      rmSync(lock, { recursive: true, force: true });
    }
  }

  #all(): SavedLogin[] {
    try {
      return (JSON.parse(readFileSync(this.#file, "utf8")) as SavedLogin[]).filter((one) => one.endpoints.length > 0);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === "ENOENT" || code === "ENOTDIR") return [];
      // The message of the parser would quote a part of a token.
      throw new UsageError(
        `${this.#file} cannot be read: ${code ?? "it is damaged"}`,
        "Delete it, and run: slct login",
      );
    }
  }
}

function tryLock(lock: string): boolean {
  try {
    mkdirSync(lock);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    const sinceMs = statSync(lock, { throwIfNoEntry: false })?.mtimeMs ?? Date.now();
    if (Math.abs(Date.now() - sinceMs) > lockMsMax) rmSync(lock, { recursive: true, force: true });
    return false;
  }
}
