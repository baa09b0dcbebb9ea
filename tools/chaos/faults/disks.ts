/** Disks that are full, slow or failing, and damaged files. Only one node at a time has such a fault. */
import { spawn, spawnSync } from "node:child_process";
import {
  closeSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  writeSync,
} from "node:fs";
import { once } from "node:events";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { setTimeout as pause } from "node:timers/promises";
import { removable, someNode, type Fault, type Context } from "../fault.ts";
import { removeNode, addNode } from "../operator.ts";
import type { Undo } from "../undo.ts";

const group = "disk";
const stepMs = 50;
/** Time limit for a node with damaged files to serve or to end. */
const verdictMs = 60_000;
/** Files in this directory hold no data of the node, so damage to them tests nothing. */
const lockPrefix = "process-lock/";
const hasStrace = spawnSync("strace", ["-V"]).status === 0;
const needsStrace = () => (hasStrace ? undefined : "strace is not there");
const writes = "pwritev,pwritev2,pwrite64,fdatasync,fsync";

/** Makes the writes and syncs of a running node fail or take longer, with strace. */
function withStrace(context: Context, id: string, what: string): Undo {
  const { cluster, note } = context;
  note(`${id}: ${what}`);
  const flags = ["-f", "-qq", "-o", "/dev/null", "-p", String(cluster.pid(id)), "-e", `trace=${writes}`];
  const tracer = spawn("strace", [...flags, "-e", `inject=${writes}:${what}`], { stdio: "ignore" });
  const ended = once(tracer, "exit");
  return async () => {
    tracer.kill("SIGTERM");
    await ended;
    note(`${id} ${cluster.endOf(id) ?? "is still up"}`);
    cluster.launch(id);
  };
}

function fill({ cluster, smallDisk = "", random, note }: Context): Undo {
  const dir = cluster.dataDir(smallDisk);
  const ballast = join(dir, "ballast");
  const leaveBytes = random.below(3) * 512 * 1024;
  const { bavail, bsize } = statfsSync(dir);
  const file = openSync(ballast, "w");
  const piece = Buffer.alloc(1024 * 1024);
  let written = 0;
  try {
    while (written < bavail * bsize - leaveBytes) written += writeSync(file, piece);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
  } finally {
    closeSync(file);
  }
  note(`the disk of ${smallDisk} is full but for ${Math.round(leaveBytes / 1024)} KiB`);
  return async () => {
    rmSync(ballast);
    note(`${smallDisk} ${cluster.endOf(smallDisk) ?? "is still up"}; there is room again`);
    await pause(stepMs);
    cluster.launch(smallDisk);
  };
}

/**
 * Kills a node, changes one of its files, and starts it again. With damaged records the node copies them from the
 * others. With a damaged log it refuses to start, and is replaced by a new node, as its error message advises.
 */
async function damage(context: Context, part: "log" | "store", change: (file: string) => string): Promise<Undo> {
  const { cluster, random, note } = context;
  const id = removable(context);
  await cluster.signal(id, "SIGKILL");
  const dir = join(cluster.dataDir(id), part);
  const files = readdirSync(dir, { recursive: true, encoding: "utf8" }).filter(
    (name) => statSync(join(dir, name)).isFile() && statSync(join(dir, name)).size > 0 && !name.startsWith(lockPrefix),
  );
  const name = random.pick(files.filter((one) => one !== "LOCK" && !one.startsWith("LOG")));
  note(`${id}: ${change(join(dir, name))} in ${part}/${name}`);
  cluster.launch(id);
  const endMs = performance.now() + verdictMs;
  while (cluster.endOf(id) === undefined && !(await cluster.isReady(id)) && performance.now() < endMs)
    await pause(stepMs);
  return async () => {
    const end = cluster.endOf(id);
    note(`${id} ${end === undefined ? "came up" : `refused: ${end}, ${cluster.lastWords(id)}`}`);
    if (end === undefined || part === "store" || !cluster.ids.includes(id)) return cluster.launch(id);
    await removeNode(cluster, id);
    const { id: added, outcome } = await addNode(cluster);
    note(`${added} ${outcome}, in its place`);
  };
}

function flip(context: Context): (file: string) => string {
  return (path) => {
    const file = openSync(path, "r+");
    const at = usedOffset(context, path);
    const byte = Buffer.alloc(1);
    readSync(file, byte, 0, 1, at);
    const mask = 1 << context.random.below(8);
    writeSync(file, Buffer.from([(byte[0] ?? 0) ^ mask]), 0, 1, at);
    closeSync(file);
    return `bit ${mask} of byte ${at} is flipped`;
  };
}

/** A random offset in a page that was written: log files are filled with zeros in advance. */
function usedOffset({ random }: Context, path: string): number {
  const { size } = statSync(path);
  const file = openSync(path, "r");
  const piece = Buffer.alloc(4096);
  try {
    for (let tries = 0; tries < 200; tries++) {
      const page = random.below(Math.ceil(size / piece.length)) * piece.length;
      const read = readSync(file, piece, 0, piece.length, page);
      if (piece.subarray(0, read).some((byte) => byte !== 0)) return page + random.below(read);
    }
    return 0;
  } finally {
    closeSync(file);
  }
}

function shorten({ random }: Context): (file: string) => string {
  return (path) => {
    const { size } = statSync(path);
    const left = random.below(size);
    truncateSync(path, left);
    return `${size - left} of ${size} bytes are gone`;
  };
}

export const diskFaults: readonly Fault[] = [
  {
    ...{ name: "disk-full", group, weight: 2, holdMs: [3000, 8000] },
    missing: ({ smallDisk }) => (smallDisk === undefined ? "no small file system could be mounted" : undefined),
    inject: (context) => Promise.resolve(fill(context)),
  },
  {
    ...{ name: "fsync-error", group, weight: 2, holdMs: [1500, 4000], missing: needsStrace },
    inject: async (context) => withStrace(context, await context.cluster.leader(), "error=EIO:when=2+"),
  },
  {
    ...{ name: "write-enospc", group, weight: 1, holdMs: [1500, 4000], missing: needsStrace },
    inject: (context) => Promise.resolve(withStrace(context, someNode(context), "error=ENOSPC:when=2+")),
  },
  {
    ...{ name: "slow-disk", group, weight: 1, holdMs: [3000, 6000], missing: needsStrace },
    inject: (context) =>
      Promise.resolve(withStrace(context, someNode(context), `delay_enter=${context.random.integer(5, 80)}ms`)),
  },
  {
    ...{ name: "flip-log", group, weight: 1, holdMs: [0, 1000] },
    inject: (context) => damage(context, "log", flip(context)),
  },
  {
    ...{ name: "flip-store", group, weight: 1, holdMs: [0, 1000] },
    inject: (context) => damage(context, "store", flip(context)),
  },
  {
    ...{ name: "shorten-log", group, weight: 1, holdMs: [0, 1000] },
    inject: (context) => damage(context, "log", shorten(context)),
  },
  {
    ...{ name: "shorten-store", group, weight: 1, holdMs: [0, 1000] },
    inject: (context) => damage(context, "store", shorten(context)),
  },
];
