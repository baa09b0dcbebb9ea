/**
 * Connects to the node of a folder, and starts or replaces it if necessary.
 */
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { SlctError } from "../../sdk/values/errors.js";
import { openConnection, type Connection } from "./connection.js";
import { readEndpoint } from "./endpoint-file.js";
import { fileNames, hasOtherOwner, withOwnAdvice } from "./folder.js";
import { launch, type Wanted } from "./launch.js";

export interface Manner {
  /** The command takes any node, and asks for none. */
  readonly isGuest: boolean;
  /** Whether to stop a node with other options. It happens at most once, so two programs cannot fight for ever. */
  readonly replaces: boolean;
  /** Another program has this long to start the node. */
  readonly deferMs: number;
}

/** The start replays the end of the log, which takes seconds at most. */
const startMsMax = 60_000;
const pauseMs = { first: 25, max: 1000 } as const;

/** @throws SlctError `unreachable` */
export async function reach(wanted: Wanted, { isGuest, replaces, deferMs }: Manner): Promise<Connection> {
  const { dir } = wanted;
  const isForeign = hasOtherOwner(dir);
  const beganMs = performance.now();
  const leftMs = () => beganMs + startMsMax - performance.now();
  const failure = (what: string) =>
    new SlctError("unreachable", `The node of ${dir} ${what}. Its log: ${join(dir, fileNames.log)}`);
  let isLocked = false;
  for (let waitMs: number = pauseMs.first; leftMs() > 0; waitMs = Math.min(2 * waitMs, pauseMs.max)) {
    const isAccepted = wanted.accepted !== undefined && wanted.accepted === readEndpoint(dir)?.fingerprint;
    const fingerprint = isGuest ? undefined : isAccepted ? wanted.accepted : wanted.fingerprint;
    const found = await openConnection({ dir, fingerprint, replaces: replaces && !isForeign, waitMs: leftMs() });
    if (typeof found !== "string") return found;
    if (found === "replaced") replaces = false;
    if (performance.now() - beganMs >= deferMs && leftMs() > 0) {
      const who = isGuest ? "the command" : "the program";
      if (isForeign) throw failure(`does not run, and its files belong to another user. Run ${who} as that user`);
      const launched = await launch(wanted, leftMs());
      if (launched.kind === "failed") throw failure(`cannot start: ${withOwnAdvice(launched.reason)}`);
      isLocked = launched.kind === "locked";
      if (launched.kind === "serving") continue;
    }
    await pause(waitMs);
  }
  const pid = readEndpoint(dir)?.pid ?? "unknown";
  const holder = `: another process (pid ${pid}) has the folder and does not answer. It may be frozen, or in another container`;
  throw failure(`did not start within ${startMsMax / 1000} s${isLocked ? holder : ""}`);
}
