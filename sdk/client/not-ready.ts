/**
 * The error for a process that has not ended in time. It says what holds the process up.
 */
import type { StateOut } from "../../api/answers.js";
import { SlctError } from "./errors.js";
import { ownerOf, resultChannel } from "./names.js";
import type { ReadOptions } from "./request.js";
import type { StateCalls } from "./states.js";

/** How many of the processes that it awaits are looked at. */
const looksMax = 3;
/** The caller's wait is over already. */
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

/** Leaves out what cannot be read: it only serves a message. */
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
