/**
 * The connection to one worker: writes lines to it, pairs its answers with their questions, and notices when it is silent.
 */
import { SlctError } from "../../../../sdk/values/errors.ts";
import type { HostMessage, Refused, WorkerMessage } from "../protocol/messages.ts";
import { wrong } from "../protocol/schemas.ts";

/** The response of a session. */
export interface Outlet {
  /** Resolves when the text has left, and never rejects. The next call comes after that. */
  write(text: string): Promise<void>;
  end(): void;
}

type Reply = Extract<WorkerMessage, { N: number }> | Refused;

export interface Question {
  /** Gets each message with the number of the question. @returns true if it is the last one. @throws SlctError for a wrong one */
  take(message: Reply): boolean;
  /** The session has ended. */
  fail(error: SlctError): void;
}

export interface LinkOptions {
  readonly silenceMs: number;
  readonly onSilence: (error: SlctError) => void;
}

const beatMs = 1000;
/** Lines are joined up to this length, so that a slow reader shows its progress. */
const chunkLength = 256 * 1024;

export class Link {
  /** Characters that are not written yet. */
  unsentLength = 0;
  readonly #outlet: Outlet;
  readonly #options: LinkOptions;
  readonly #questions = new Map<number, Question>();
  #unsent: string[] = [];
  #onHeard: (() => void)[] = [];
  #phase: "new" | "idle" | "writing" = "new";
  #closedBy: SlctError | undefined;
  #count = 0;
  #timer: ReturnType<typeof setInterval> | undefined;
  /**
   * How long the worker has been silent. It is counted in beats, because a busy host must not take its own delay for
   * silence.
   */
  #silent = { answers: 0, reads: 0 };

  constructor(outlet: Outlet, options: LinkOptions) {
    this.#outlet = outlet;
    this.#options = options;
  }

  get openQuestions(): number {
    return this.#questions.size;
  }

  /** Sends the first line of the session. Nothing is written before it. */
  begin(first: HostMessage): void {
    const line = `${JSON.stringify(first)}\n`;
    this.#unsent.unshift(line);
    this.unsentLength += line.length;
    if (!this.#closedBy) this.#timer = setInterval(() => this.#beat(), this.#beatMs);
    this.#flushSoon();
  }

  send(message: HostMessage): void {
    this.#write(`${JSON.stringify(message)}\n`);
  }

  /** @param lineOf gives the JSON of the question with this number. @returns that number */
  ask(lineOf: (n: number) => string, question: Question): number {
    const n = ++this.#count;
    if (this.#closedBy) question.fail(this.#closedBy);
    else {
      if (this.#questions.size === 0) this.#silent.answers = 0;
      this.#questions.set(n, question);
      this.#write(`${lineOf(n)}\n`);
    }
    return n;
  }

  /** A request of the worker has arrived. */
  heard(): void {
    this.#silent.answers = 0;
    for (const resolve of this.#onHeard.splice(0)) resolve();
  }

  /** Resolves with the next request of the worker. It resolves at once if no question is open, because then none has to come. */
  async untilHeard(): Promise<void> {
    if (this.#questions.size > 0) await new Promise<void>((resolve) => this.#onHeard.push(resolve));
  }

  /** @throws SlctError `bad_request` */
  take(message: Reply): void {
    const question = this.#questions.get(message.N);
    const kind = message.Is === "refused" ? message.kind : message.Is;
    // A step can still report progress from another worker thread while its end is on the way.
    const mayBeLate = (kind === "heartbeat" || kind === "publish") && message.N <= this.#count;
    if (question === undefined && !mayBeLate) throw wrong(`question ${message.N} is not open`);
    if (question?.take(message)) this.#questions.delete(message.N);
  }

  /** @param last is written behind the other lines, unless the worker is far behind */
  close(error: SlctError, last: HostMessage): void {
    if (this.#closedBy) return;
    if (this.unsentLength > chunkLength) this.#unsent = [];
    this.send(last);
    this.#closedBy = error;
    clearInterval(this.#timer);
    for (const question of this.#questions.values()) question.fail(error);
    this.#questions.clear();
    // A write that the worker does not read never ends.
    if (this.#phase === "writing" && this.#silent.reads > 1) this.#end();
    else if (this.#phase === "writing") setTimeout(() => this.#end(), beatMs).unref();
  }

  get #beatMs(): number {
    return Math.min(beatMs, this.#options.silenceMs / 4);
  }

  #beat(): void {
    const { silenceMs, onSilence } = this.#options;
    const silent = this.#silent;
    const isOver = (beats: number) => beats * this.#beatMs > silenceMs;
    const timeout = (what: string) => new SlctError("timeout", `The worker has ${what} for ${silenceMs} ms.`);
    if (this.#questions.size > 0 && isOver(++silent.answers)) onSilence(timeout("sent nothing"));
    else if (this.#phase === "idle") this.#write("\n");
    else if (isOver(++silent.reads)) onSilence(timeout("read nothing"));
  }

  #write(line: string): void {
    if (this.#closedBy) return;
    this.#unsent.push(line);
    this.unsentLength += line.length;
    if (this.#phase === "idle") this.#flushSoon();
  }

  /** The lines of one turn of the event loop share a write. */
  #flushSoon(): void {
    this.#phase = "writing";
    setImmediate(() => void this.#flush());
  }

  async #flush(): Promise<void> {
    while (this.#unsent.length > 0) {
      let count = 0;
      let length = 0;
      while (count < this.#unsent.length && length < chunkLength) length += (this.#unsent[count++] as string).length;
      await this.#outlet.write(this.#unsent.splice(0, count).join(""));
      this.unsentLength -= length;
      this.#silent.reads = 0;
    }
    if (this.#closedBy) this.#end();
    else this.#phase = "idle";
  }

  #end(): void {
    if (this.#phase !== "writing") return;
    this.#phase = "new";
    this.#unsent = [];
    this.#outlet.end();
  }
}
