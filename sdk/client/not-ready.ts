/**
 * The error for a process that has not ended in time. It says what holds the process up.
 */
import type { StateOut } from "../../protocol/answers.js";
import { SlctError } from "../values/errors.js";
import { ownerOf, resultChannel } from "../../protocol/names.js";
import type { ReadOptions } from "./request.js";
import type { StateCalls } from "./states.js";

/** The most awaited processes that one error looks up. */
const looksMax = 3;
/** Timeout of each lookup. It is short, because it delays a caller whose wait is over. */
const lookMs = 1000;

/** @param awaited states of processes whose results it waits for */
export function notReady(state: StateOut, awaited: readonly StateOut[] = []): SlctError {
  const { ID, Status, PausedReason, LastError } = state;
  const held = awaited.find((one) => one.Status === "pending" || one.Status === "paused");
  const why = held ? ` for ${held.ID}, which is ${statusOf(held)}` : "";
  return new SlctError("not_ready", `process ${ID} is ${statusOf(state)}${why}`, {
    details: { Status, PausedReason, LastError },
  });
}

/** Reads the processes whose results `state` waits for. Skips a failed lookup: it only adds to a message. */
export async function awaitedBy(state: StateOut, states: StateCalls, options: ReadOptions): Promise<StateOut[]> {
  const open = state.Status === "waiting" ? state.Selects.filter(({ Result }) => Result === undefined) : [];
  const ids = open
    .flatMap(({ Cases }) => Cases)
    .flatMap(({ Chan }) => {
      const id = ownerOf(String(Chan));
      return id !== undefined && Chan === resultChannel(id) ? [id] : [];
    });
  const look = (id: string) => states.getState(id, { ...options, journal: false, timeoutMs: lookMs }).catch(() => []);
  return (await Promise.all(ids.slice(0, looksMax).map(look))).flat();
}

function statusOf({ ID, Status, PausedReason, LastError }: StateOut): string {
  if (Status === "paused") return `paused: ${LastError ?? PausedReason ?? ""}`;
  if (Status !== "pending") return Status;
  return `pending: ${LastError ?? `no worker for "${ID.split("/")[0]}" has taken it`}`;
}
