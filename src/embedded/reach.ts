/**
 * Connects to the node of a folder, and starts or replaces it if necessary.
 */
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { isOlder } from "../../protocol/serves.ts";
import { SlctError } from "../../sdk/values/errors.ts";
import { claimOf, namesNoOptions, type Wanted } from "./claim.ts";
import { openConnection, type Connection } from "./connection.ts";
import { readEndpoint, type Endpoint } from "./endpoint-file.ts";
import { fileNames, hasOtherOwner, isDiskFull, withOwnAdvice } from "./folder.ts";
import { launch, type Launched } from "./launch.ts";
import { hasBucket, type Settings } from "./settings.ts";

export interface Manner {
  /** The settings of the first node that this program has used. */
  readonly taken?: Settings | undefined;
  /** Whether to stop a node with other options. It happens at most once, so two programs cannot fight for ever. */
  readonly replaces: boolean;
  /** Another program has this long to start the node. */
  readonly deferMs: number;
}

/** The start replays the end of the log, which takes seconds at most. */
const startMsMax = 60_000;
const pauseMs = { first: 25, max: 1000 } as const;

/** @throws SlctError `unreachable` */
export async function reach(wanted: Wanted, { taken, replaces, deferMs }: Manner): Promise<Connection> {
  const { dir, installation } = wanted;
  const claim = (node: Endpoint) => claimOf({ ...wanted, taken, env: process.env }, node);
  const isForeign = hasOtherOwner(dir);
  const beganMs = performance.now();
  const leftMs = () => beganMs + startMsMax - performance.now();
  const failure = (what: string) =>
    new SlctError("unreachable", `The node of ${dir} ${what}. Its log: ${join(dir, fileNames.log)}`);
  replaces &&= !isForeign;
  if (replaces && namesNoOptions(wanted) && !isUpgrade(wanted)) replaces = await isStaleAndIdle(dir, claim);
  let isLocked = false;
  for (let waitMs: number = pauseMs.first; leftMs() > 0; waitMs = Math.min(2 * waitMs, pauseMs.max)) {
    const { main } = installation;
    const found = await openConnection({ dir, claim, replaces, main, waitMs: leftMs() });
    if (typeof found !== "string") return found;
    if (found === "replaced") replaces = false;
    if (performance.now() - beganMs >= deferMs && leftMs() > 0) {
      const who = wanted.named === undefined ? "the command" : "the program";
      if (isForeign) throw failure(`does not run, and its files belong to another user. Run ${who} as that user`);
      const launched = await launch(wanted, leftMs()).catch(failedLaunch);
      if (launched.kind === "failed") throw failure(`cannot start: ${explained(dir, launched.reason)}`);
      isLocked = launched.kind === "locked";
      if (launched.kind === "serving") continue;
    }
    await pause(waitMs);
  }
  const pid = readEndpoint(dir)?.pid ?? "unknown";
  const holder = `: another process (pid ${pid}) has the folder and does not respond. It may be frozen, or in another container`;
  throw failure(`did not start within ${startMsMax / 1000} s${isLocked ? holder : ""}`);
}

/** A program may need what only its own release has. But without options it may lack the credentials of the node's bucket. */
function isUpgrade({ dir, installation }: Wanted): boolean {
  const node = readEndpoint(dir);
  return node !== undefined && isOlder(node.release, installation.release) && !hasBucket(node.settings);
}

/** Otherwise a program without options replaces only a node whose code or files have changed, and that no other program keeps. */
async function isStaleAndIdle(dir: string, claim: (node: Endpoint) => string | undefined): Promise<boolean> {
  const node = readEndpoint(dir);
  if (node === undefined || [undefined, node.fingerprint].includes(claim(node))) return false;
  const visit = await openConnection({ dir, replaces: false, waitMs: startMsMax });
  if (typeof visit === "string") return false;
  await visit.close();
  return !visit.isKept;
}

/** The log of the node could not be opened. */
function failedLaunch(error: unknown): Launched {
  return { kind: "failed", reason: (error as Error).message };
}

/** On a full disk the node cannot write its log, and its database gives only a general error. */
function explained(dir: string, reason: string): string {
  return isDiskFull(dir) ? `its disk is full. Free some space. The start ended with: ${reason}` : withOwnAdvice(reason);
}
