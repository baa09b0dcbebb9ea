/**
 * Keeps a failure that comes again and again from filling the log: the first lines of its kind are written, and later
 * how many more there were.
 */
import type { Clock } from "../../client/clock.ts";
import type { Line } from "./logger.ts";

/** The most different lines of one kind in a period. */
const linesMax = 10;
/** The first period. As long as the failure comes again, each is twice as long as the one before. */
const periodMs = 60_000;
const periodMaxMs = 3_600_000;
/** The most kinds that are counted. */
const kindsMax = 1000;

interface Kind {
  readonly sinceMs: number;
  readonly periodMs: number;
  readonly texts: Set<string>;
  /** The number of lines that were not written. */
  more: number;
  last?: Line;
  cancel?: () => void;
}

export class Repeats {
  readonly #clock: Clock;
  readonly #write: (line: Line) => void;
  readonly #kinds = new Map<string, Kind>();

  constructor(clock: Clock, write: (line: Line) => void) {
    this.#clock = clock;
    this.#write = write;
  }

  /** @param name what these lines have in common, such as the workflow and the step */
  write(name: string, line: Line): void {
    const now = this.#clock.now();
    const before = this.#kinds.get(name);
    if (before && now >= before.sinceMs + before.periodMs) this.#end(name);
    const kind = this.#kinds.get(name) ?? this.#begin(name, periodMs);
    if (kind.texts.size < linesMax && !kind.texts.has(line.text)) {
      kind.texts.add(line.text);
      return this.#write(line);
    }
    kind.more += 1;
    kind.last = line;
    kind.cancel ??= this.#clock.after(kind.sinceMs + kind.periodMs - now, () => this.#end(name));
  }

  /** Writes the counts of all lines that were held back. */
  end(): void {
    for (const name of [...this.#kinds.keys()]) this.#end(name);
    this.#kinds.clear();
  }

  #begin(name: string, periodMs: number): Kind {
    if (this.#kinds.size >= kindsMax) this.end();
    const kind: Kind = { sinceMs: this.#clock.now(), periodMs, texts: new Set(), more: 0 };
    this.#kinds.set(name, kind);
    return kind;
  }

  #end(name: string): void {
    const kind = this.#kinds.get(name);
    this.#kinds.delete(name);
    if (kind?.last === undefined) return;
    const { last, more, cancel } = kind;
    cancel?.();
    this.#write({ ...last, text: `${last.text} (the last of ${more} more like this)` });
    this.#begin(name, Math.min(kind.periodMs * 2, periodMaxMs)).texts.add(last.text);
  }
}
