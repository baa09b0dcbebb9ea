/**
 * Writes log lines to a pipe without blocking the node. If no process reads the pipe, lines wait in memory up to a limit.
 * Further lines are dropped and counted.
 */
import { writeSync } from "node:fs";

const waitingBytesMax = 1024 * 1024;
/** Before an exit, the last line is tried for this long. */
const lastLineMs = 500;
const retryMs = 10;

export class PipeLog {
  readonly #pipe: NodeJS.WriteStream & { readonly fd: number };
  readonly #onDropped: (count: number) => void;
  #dropped = 0;
  #last = "";

  /** @param onDropped called when the pipe is read again, with the number of lines that were dropped */
  constructor(pipe: NodeJS.WriteStream & { readonly fd: number }, onDropped: (count: number) => void) {
    this.#pipe = pipe;
    this.#onDropped = onDropped;
    // The process that read the pipe has ended, so the error cannot be logged.
    pipe.on("error", () => undefined);
    pipe.on("drain", () => this.#report());
  }

  /** Writes one line, or several at once. */
  write(line: string): void {
    this.#last = line;
    if (this.#pipe.writableLength + line.length > waitingBytesMax) this.#dropped += line.split("\n").length - 1;
    else this.#pipe.write(line);
  }

  /** Called by pino after a fatal line. Writes this line at once, because the waiting lines are lost when the process ends. */
  flushSync(): void {
    if (this.#pipe.writableLength === 0 || this.#pipe.destroyed) return;
    const line = Buffer.from(`\n${this.#last}`);
    const end = performance.now() + lastLineMs;
    for (let at = 0; at < line.length && performance.now() < end;) {
      try {
        at += writeSync(this.#pipe.fd, line, at);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "EAGAIN") return;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, retryMs);
      }
    }
  }

  #report(): void {
    const count = this.#dropped;
    this.#dropped = 0;
    if (count > 0) this.#onDropped(count);
  }
}
