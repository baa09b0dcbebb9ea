/**
 * The log of user code. It needs no answer from the service, so a line can be added or removed while processes run.
 */

/** From the least important one to the most important one. */
export const levels = ["debug", "info", "warn", "error"] as const;
export type Level = (typeof levels)[number];

/** Writes lines to the `logger` of the worker. Nothing has to be awaited. */
export interface Log {
  /** @param fields more about the line, such as `{ receipt }`; the worker adds the process */
  debug(text: string, fields?: object): void;
  info(text: string, fields?: object): void;
  warn(text: string, fields?: object): void;
  error(text: string, fields?: object): void;
}

type Write = (level: Level, text: string, fields?: object) => void;

function logOf(write: Write): Log {
  const at = (level: Level) => (text: string, fields?: object) => write(level, text, fields);
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}

/** The most lines that are remembered between two put-backs. */
const writtenMax = 1000;

/** Leaves out the lines that the code of a process has written before, in an earlier run. */
export class RunLog {
  readonly lines: Log = logOf((...line) => this.#put(...line));
  readonly #write: Write;
  #isReplaying = false;
  /** Lines since the last put-back. */
  #written: string[] = [];
  /** Of these, the ones that the code writes again after the service refused the put-back. */
  #repeated: string[] = [];

  constructor(write: Write) {
    this.#write = write;
  }

  /** Runs the code up to where it was at the last put-back, without any line. */
  async replay<T>(run: () => Promise<T>): Promise<T> {
    this.#isReplaying = true;
    this.#repeated = this.#written;
    this.#written = [];
    try {
      return await run();
    } finally {
      this.#isReplaying = false;
    }
  }

  /** To be called when the service has stored the process. */
  stored(): void {
    this.#written = [];
    this.#repeated = [];
  }

  #put(level: Level, text: string, fields?: object): void {
    if (this.#isReplaying) return;
    const line = `${level} ${text}`;
    const isRepeated = this.#repeated.shift() === line;
    if (!isRepeated) this.#repeated = [];
    if (this.#written.length < writtenMax) this.#written.push(line);
    if (!isRepeated) this.#write(level, text, fields);
  }
}
