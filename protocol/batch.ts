/**
 * What nodes and clients agree on for a batch that is answered line by line.
 */
export const linesPath = "/batch/lines";
export const linesType = "application/x-ndjson";
/** Requests in one batch. */
export const linesMax = 100;
/** A batch without requests gets an empty line at once, and ends after this time. */
export const probeMs = 2000;
