/**
 * Writes the log lines of changes together. A node responds to a batch of requests at once, and a system call for each of their
 * lines costs more than all checks of a token. The lines leave before the event loop goes on, and before any other line.
 */
interface Lines {
  write(text: string): unknown;
  flushSync(): void;
}

const joinedLengthMax = 16 * 1024;

export class JoinedChanges implements Lines {
  readonly #lines: Lines;
  #joined = "";

  constructor(lines: Lines) {
    this.#lines = lines;
  }

  write(line: string): void {
    if (!line.endsWith('"msg":"change"}\n')) {
      this.#pass();
      this.#lines.write(line);
      return;
    }
    if (this.#joined === "") process.nextTick(() => this.#pass());
    this.#joined += line;
    if (this.#joined.length > joinedLengthMax) this.#pass();
  }

  flushSync(): void {
    this.#pass();
    this.#lines.flushSync();
  }

  #pass(): void {
    if (this.#joined !== "") this.#lines.write(this.#joined);
    this.#joined = "";
  }
}
