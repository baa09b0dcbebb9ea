/**
 * One attempt of a call. A single object is the request, its cutoff and its deadline, because a worker makes one for
 * each step. The transport decides whether another attempt follows.
 */
import type * as web from "../../values/web.ts";
import { offAbort, onAbort } from "./abort.ts";
import { Cutoff } from "./cutoff.ts";
import type { Due } from "./deadlines.ts";
import type { Sent } from "./exchange.ts";

/** Why an attempt was given up: its node was silent or behind, its own time was over, or that of the call. */
export type Cut = "silence" | "timeout" | "deadline";

/** The headers and the body, which all attempts of a call share. */
export type Content = Pick<Sent, "headers" | "body">;

/** How the caller can end a call. */
export interface Abortable {
  readonly signal?: web.AbortSignal | undefined;
  /** Ends the call like `signal`, and is much cheaper to make and to watch. It serves one call at a time. */
  readonly cutoff?: Cutoff | undefined;
}

interface Caller extends Abortable {
  readonly method: string;
  readonly endless?: boolean;
}

/** What an attempt needs of liveness.ts, whose declarations need the types of a platform. */
interface Liveness {
  watch(endpoint: string, onSilent: () => void): () => void;
}

/** @throws the reason for which the caller has ended the call */
export function throwIfAborted({ signal, cutoff }: Abortable): void {
  if (cutoff?.isCut) throw cutoff.reason;
  signal?.throwIfAborted();
}

export class Attempt extends Cutoff implements Sent, Due {
  readonly endpoint: string;
  readonly method: string;
  readonly headers: Content["headers"];
  readonly body: Content["body"];
  readonly cutoff: Cutoff = this;
  readonly dueMs: number;
  /** It stays undefined if the caller has ended the attempt. */
  why: Cut | undefined;
  onSilent: (() => void) | undefined;
  readonly #caller: Caller;
  /** The deadline of the attempt is that of the call. */
  readonly #isLast: boolean;
  #onAbort: (() => void) | undefined;
  #unwatch: (() => void) | undefined;

  /**
   * @param dueMs when the attempt's own time is over
   * @param endMs the deadline of the call
   */
  constructor(caller: Caller, endpoint: string, { headers, body }: Content, dueMs: number, endMs: number) {
    super();
    this.#caller = caller;
    this.endpoint = endpoint;
    this.method = caller.method;
    this.headers = headers;
    this.body = body;
    this.dueMs = Math.min(dueMs, endMs);
    this.#isLast = dueMs >= endMs;
  }

  /**
   * Lets the caller cut the attempt off, until {@link end}.
   * @param isWatched the silence of the node cuts it off too
   */
  begin(isWatched: boolean, liveness: Liveness | undefined): void {
    const { signal, cutoff } = this.#caller;
    if (cutoff) cutoff.listener = this;
    if (signal) {
      this.#onAbort = () => this.cut(signal.reason);
      onAbort(signal, this.#onAbort);
    }
    if (!isWatched) return;
    this.onSilent = () => this.#cutFor("silence");
    this.#unwatch = liveness?.watch(this.endpoint, this.onSilent);
  }

  /** @param isKept the response is still being read, and that ends with the caller's signal */
  end(isKept: boolean): void {
    const { signal, cutoff, endless } = this.#caller;
    if (cutoff) cutoff.listener = undefined;
    if (!isKept && this.#onAbort) offAbort(signal, this.#onAbort);
    if (isKept && endless && this.#unwatch) onAbort(signal, this.#unwatch);
    else this.#unwatch?.();
  }

  onLate(): void {
    this.#cutFor(this.#isLast ? "deadline" : "timeout");
  }

  #cutFor(why: Cut): void {
    this.why ??= why;
    this.cut();
  }
}
