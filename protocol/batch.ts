/** What nodes and clients agree on for a batch whose responses come line by line. */
export const linesPath = "/batch/lines";
export const linesType = "application/x-ndjson";
/** One batch has at most this many requests. */
export const linesMax = 100;
/** A batch without requests gets an empty line at once, and ends after this time. */
export const probeMs = 2000;
