/** One direction of a connection through a proxy. It passes bytes on, and can delay, damage or drop them. */
import { performance } from "node:perf_hooks";
import type { Socket } from "node:net";
import type { Random } from "../../random.ts";

/** What happens to the bytes of one direction. */
export interface Impairment {
  /** Passes on neither bytes nor the end of the connection. Later it sends all of them, as TCP would after a cut. */
  readonly hold?: boolean;
  readonly delayMs?: number;
  /** The largest random delay that is added for each chunk. The order does not change. */
  readonly jitterMs?: number;
  readonly bytesPerSecond?: number;
  /** Share of the chunks in which one bit is flipped. */
  readonly corrupt?: number;
  /** Share of the chunks of which only the beginning arrives. Then the connection ends. */
  readonly truncate?: number;
}

export interface PipeCounts {
  bytes: number;
  corrupted: number;
  truncated: number;
}

/** When more bytes wait in this process, the pipe stops reading. The kernel has buffers of its own. */
const waitingBytesMax = 1024 * 1024;

export class Pipe {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #rule: () => Impairment;
  readonly #random: Random;
  readonly #counts: PipeCounts;
  readonly #waiting: { readonly bytes: Buffer; readonly dueMs: number }[] = [];
  #waitingBytes = 0;
  #lastDueMs = 0;
  #timer: NodeJS.Timeout | undefined;
  /** `from` has ended its stream, or is closed. */
  #over: "end" | "gone" | undefined;
  /** The value of `#over` that was passed on to `to`. */
  #passed: "end" | "gone" | undefined;

  constructor(from: Socket, to: Socket, parts: { rule: () => Impairment; random: Random; counts: PipeCounts }) {
    this.#from = from;
    this.#to = to;
    this.#rule = parts.rule;
    this.#random = parts.random;
    this.#counts = parts.counts;
    from.on("data", (bytes: Buffer) => this.push(bytes));
    from.on("end", () => this.#finish("end"));
    from.on("close", () => this.#finish("gone"));
    to.on("drain", () => this.kick());
  }

  /** Queues bytes for `to`. The proxy also calls it with what it read before this pipe existed. */
  push(bytes: Buffer): void {
    const { delayMs = 0, jitterMs = 0, bytesPerSecond = Infinity } = this.#rule();
    const arrivesMs = performance.now() + delayMs + this.#random.next() * jitterMs;
    this.#lastDueMs = Math.max(this.#lastDueMs, arrivesMs) + (bytes.length / bytesPerSecond) * 1000;
    this.#waiting.push({ bytes, dueMs: this.#lastDueMs });
    this.#waitingBytes += bytes.length;
    this.kick();
  }

  /** Sends all that is due. Call it when the rules have changed. */
  kick(): void {
    clearTimeout(this.#timer);
    const rule = this.#rule();
    while (rule.hold !== true && !this.#to.destroyed && !this.#to.writableNeedDrain) {
      const head = this.#waiting[0];
      if (head === undefined) break;
      const waitMs = head.dueMs - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.kick(), waitMs);
        break;
      }
      this.#waiting.shift();
      this.#waitingBytes -= head.bytes.length;
      this.#pass(head.bytes, rule);
    }
    if (rule.hold !== true && this.#waiting.length === 0) this.#passEnd();
    if (rule.hold === true || this.#waitingBytes > waitingBytesMax) this.#from.pause();
    else this.#from.resume();
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#waiting.length = 0;
  }

  #pass(bytes: Buffer, { corrupt = 0, truncate = 0 }: Impairment): void {
    this.#counts.bytes += bytes.length;
    if (truncate > 0 && this.#random.chance(truncate)) {
      this.#counts.truncated++;
      this.#to.write(bytes.subarray(0, this.#random.below(bytes.length)));
      this.#to.destroySoon();
      this.#from.destroy();
      return;
    }
    if (corrupt > 0 && this.#random.chance(corrupt)) {
      this.#counts.corrupted++;
      const at = this.#random.below(bytes.length);
      bytes[at] = (bytes[at] ?? 0) ^ (1 << this.#random.below(8));
    }
    this.#to.write(bytes);
  }

  #finish(how: "end" | "gone"): void {
    this.#over = how;
    this.kick();
  }

  /** Passes on each kind of end only once, because every `destroySoon` adds a listener to the socket. */
  #passEnd(): void {
    if (this.#over === this.#passed) return;
    this.#passed = this.#over;
    if (this.#over === "end") this.#to.end();
    if (this.#over === "gone") this.#to.destroySoon();
  }
}
