/**
 * Gives the recorder and the tests a fixed date, so that leases, timers and retention times end alike on every day.
 * Child processes load this module through `NODE_OPTIONS`.
 */

export const recordedAt = "2027-01-05T00:00:00Z";
export const openedAt = "2027-01-06T00:00:00Z";

const realNow = Date.now;
let shiftMs = Number(process.env["CLOCK_SHIFT_MS"] ?? 0);
Date.now = () => realNow() + shiftMs;

/** The clock of this process, and of those that it starts from now on, continues from `time`. */
export function setClock(time: string): void {
  shiftMs = Date.parse(time) - realNow();
  process.env["CLOCK_SHIFT_MS"] = String(shiftMs);
  process.env["NODE_OPTIONS"] = `--import=${import.meta.url}`;
}
