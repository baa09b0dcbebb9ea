/**
 * A hash over all events of a run and, on request, the last of them in words.
 */
import { mix } from "../random.ts";

export class Trace {
  #hash = 1;
  readonly #linesMax: number;
  readonly #lines: string[] = [];

  /** @param linesMax number of lines to keep; 0 saves most of the time, because writing them costs more than the run */
  constructor(linesMax: number) {
    this.#linesMax = linesMax;
  }

  get hash(): string {
    return this.#hash.toString(16).padStart(8, "0");
  }

  get lines(): readonly string[] {
    return this.#lines.slice(-this.#linesMax);
  }

  get isKept(): boolean {
    return this.#linesMax > 0;
  }

  note(a: number, b: number, c: number): void {
    this.#hash = mix(mix(mix(this.#hash, a), b), c);
  }

  /** Call it only if {@link isKept}. */
  line(atMs: number, text: string): void {
    this.#lines.push(`${atMs.toFixed(1).padStart(10)} ${text}`);
    if (this.#lines.length > 2 * this.#linesMax) this.#lines.splice(0, this.#linesMax);
  }
}
