/**
 * Gives the recorder and the tests a fixed date, so that leases, timers and retention times end alike on every day.
 */

export const recordedAt = "2027-01-05T00:00:00Z";
export const openedAt = "2027-01-06T00:00:00Z";

const realNow = Date.now;

/** The clock of this process, and of those that it starts from now on, continues from `time`. */
export function setClock(time: string): void {
  const shiftMs = Date.parse(time) - realNow();
  Date.now = () => realNow() + shiftMs;
  // An import of this file would make each node load the stripper of types.
  const shift = `const realNow = Date.now; Date.now = () => realNow() + ${shiftMs};`;
  process.env["NODE_OPTIONS"] = `--import=data:text/javascript,${encodeURIComponent(shift)}`;
}
