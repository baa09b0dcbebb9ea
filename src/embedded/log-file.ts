/**
 * `node.log`, the standard error of an embedded node: its limit, and its last line.
 */
import { copyFileSync, readFileSync, statSync, truncateSync } from "node:fs";

/** A larger log moves to `node.log.1`, and replaces the one before. */
export const logBytesMax = 4 * 1024 * 1024;

/**
 * Copies the log and truncates it, because a process cannot open its standard error again. The node has the file open
 * for appending.
 */
export function rotateLog(file: string): void {
  try {
    if (statSync(file).size <= logBytesMax) return;
    try {
      copyFileSync(file, `${file}.1`);
    } finally {
      truncateSync(file);
    }
  } catch {
    // A missing log or a full disk must not stop the node.
  }
}

/** The last line behind `offset`, or the error of a crash, for people. Undefined if there is none. */
export function lastLine(file: string, offset: number): string | undefined {
  const log = statSync(file, { throwIfNoEntry: false }) ? readFileSync(file) : Buffer.alloc(0);
  const written = log.subarray(offset <= log.length ? offset : 0).toString();
  const lines = written.trimEnd().split("\n");
  // After an uncaught error, Node.js prints the error, its stack, and then its own version.
  const isCrash = /^Node\.js v\d/.test(lines.at(-1) ?? "");
  const line = ((isCrash && lines.findLast((one) => /^\w*Error\b/.test(one))) || lines.at(-1))?.trim();
  if (!line) return undefined;
  try {
    const { msg, err } = JSON.parse(line) as { msg?: string; err?: { message?: string } };
    return err?.message ?? msg ?? line;
  } catch {
    return line;
  }
}
