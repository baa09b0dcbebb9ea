/**
 * Reports on the standard error how far a change by filter has come, and how to continue it.
 *
 * A process that is killed can print nothing, so the flags are printed before they are needed. Older flags are safe
 * too, because the request ID keeps a page from taking effect twice.
 */
import type { RunsChangedOut } from "../../../protocol/http/runs.ts";
import { isSlctError } from "../../../sdk/values/errors.ts";
import { noteOf, Unfinished } from "../errors.ts";
import type { Output } from "../output/output.ts";
import { option } from "../output/suggestions.ts";

const lineEveryMs = 2000;

interface Job {
  /** What happens to a run, such as `retried`. */
  readonly done: string;
  readonly requestId: string;
  /** The user lacks the request ID, and a repetition without it would have its effect again. */
  readonly needsIdFirst: boolean;
  readonly cursor: string | undefined;
  readonly isDryRun: boolean;
  /** How many runs the filter reaches, if that is known. */
  readonly count: () => Promise<number | undefined>;
}

export class Progress {
  readonly #out: Output;
  readonly #job: Job;
  #cursor: string | undefined;
  #total: number | undefined;
  #changed = 0;
  #refused = 0;
  #printedMs = -Infinity;

  constructor(out: Output, job: Job) {
    this.#out = out;
    this.#job = job;
    this.#cursor = job.cursor;
  }

  /** @throws Unfinished if `change` may have had an effect */
  async during<T>(change: () => Promise<T>): Promise<T> {
    const { isDryRun, needsIdFirst, cursor, count } = this.#job;
    // The count also has the runs before a cursor. If it fails, the change reports the cause better.
    if (cursor === undefined) this.#total = await count().catch(() => undefined);
    if (isDryRun) return change();
    // The change of a single run cannot be left half done.
    if (needsIdFirst && (this.#total ?? Infinity) > 1)
      this.#out.warn(noteOf(`if this is interrupted, repeat it with ${this.#flags}`));
    return change().catch((error: unknown) => {
      // A wrong filter is refused before the first change.
      if (isSlctError(error, "bad_request") && this.#changed === 0) throw error;
      throw new Unfinished(error, `To go on where it stopped, repeat the command with ${this.#flags}`);
    });
  }

  note({ Changed, Refused, Cursor }: RunsChangedOut): void {
    this.#changed += Changed.length;
    this.#refused += Refused.length;
    this.#cursor = Cursor ?? this.#cursor;
    if (Cursor === null || performance.now() - this.#printedMs < lineEveryMs) return;
    this.#printedMs = performance.now();
    const { done, isDryRun } = this.#job;
    const runs = `${this.#changed}${this.#total === undefined ? "" : ` of about ${this.#total}`} runs`;
    const refused = this.#refused > 0 ? `, ${this.#refused} refused` : "";
    this.#out.warn(
      noteOf(isDryRun ? `${runs} checked${refused}` : `${runs} ${done}${refused}. To continue: ${this.#flags}`),
    );
  }

  get #flags(): string {
    const id = option("request-id", this.#job.requestId);
    return this.#cursor === undefined ? id : `${id} ${option("cursor", this.#cursor)}`;
  }
}
