/**
 * Watches the free space of the data directory. A node that cannot write its log stops, so the cluster must refuse writes
 * before the disk is full.
 *
 * The alarm `disk_low` begins at `freeMin`, or at a tenth of a small disk, and `disk_critical` at half of that. health.ts
 * decides which commands the leader then refuses.
 */
import { statfs } from "node:fs/promises";
import type { Alarms } from "./alarms.ts";
import type { Time } from "../environment.ts";

/** The file system of the data directory. */
export interface Space {
  /** Space that this node can still use. */
  readonly freeBytes: number;
  readonly sizeBytes: number;
}

export interface DiskSpaceOptions {
  readonly space: () => Promise<Space>;
  /** Bytes, more than 0. */
  readonly freeMin: number;
  readonly alarms: Alarms;
  readonly time: Pick<Time, "every">;
  readonly onError: (message: string, error: unknown) => void;
}

/** Between two checks a disk with 100 MB/s takes 100 MB, far less than a sensible `freeMin`. */
const intervalMs = 1000;
/** An alarm ends only when this many times its threshold is free. Otherwise it would come and go. */
const clearFactor = 1.25;
/** Part of `freeMin` below which it is critical. */
const criticalFactor = 0.5;
/** `freeMin` is at most this share of the disk: a small disk may have less than `freeMin` in all. */
const sizeShareMax = 0.1;
/** Below this many times the threshold of `disk_low`, that alarm is near. */
const tightFactor = 2;

export class DiskSpace {
  readonly #options: DiskSpaceOptions;
  #free: number | undefined;
  #isTight = false;
  #checking = false;
  /** The last check failed, and the failure was logged. */
  #failed = false;
  readonly #cancel: () => void;

  constructor(options: DiskSpaceOptions) {
    this.#options = options;
    this.#cancel = options.time.every(intervalMs, () => void this.check());
  }

  /** Undefined before the first check. */
  get freeBytes(): number | undefined {
    return this.#free;
  }

  /** Whether the alarm `disk_low` is raised or near. False before the first check. */
  get isTight(): boolean {
    return this.#isTight;
  }

  /** Does nothing while an earlier check waits for the disk. */
  async check(): Promise<void> {
    if (this.#checking) return;
    this.#checking = true;
    try {
      const space = await this.#options.space();
      this.#free = space.freeBytes;
      this.#judge(space);
      this.#failed = false;
    } catch (error) {
      if (!this.#failed) this.#options.onError("the free space of the data directory cannot be read", error);
      this.#failed = true;
    } finally {
      this.#checking = false;
    }
  }

  close(): void {
    this.#cancel();
  }

  #judge({ freeBytes, sizeBytes }: Space): void {
    const { alarms } = this.#options;
    const freeMin = Math.min(this.#options.freeMin, sizeBytes * sizeShareMax);
    this.#isTight = freeBytes < freeMin * tightFactor;
    for (const [kind, min] of [
      ["disk_low", freeMin],
      ["disk_critical", freeMin * criticalFactor],
    ] as const) {
      const about = `${mebibytes(freeBytes)} are free on the disk of the data directory, fewer than ${mebibytes(min)}`;
      if (freeBytes < min) alarms.raise(kind, about);
      else if (freeBytes >= min * clearFactor) alarms.clear(kind);
    }
  }
}

/** The file system of `dir`. Free is what a process without special rights can still write. */
export async function spaceOf(dir: string): Promise<Space> {
  // The counts are in units of `frsize`. On virtiofs and FUSE, `bsize` can be 256 times as large.
  const { bavail, blocks, frsize } = await statfs(dir);
  return { freeBytes: bavail * frsize, sizeBytes: blocks * frsize };
}

function mebibytes(bytes: number): string {
  const amount = bytes / 1024 / 1024;
  return `${amount < 100 ? amount.toFixed(1) : Math.floor(amount)} MiB`;
}
