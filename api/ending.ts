/**
 * An abort signal that is cheap to make. A real one costs as much as a small request, and nearly all never abort.
 *
 * It has only the members that waits and the streams of Node.js use. `fetch` and `AbortSignal.any` need a real one.
 */
export class Ending implements AbortSignal {
  aborted = false;
  reason: unknown;
  readonly onabort = null;
  #listeners: Set<(event: Event) => void> | undefined;

  abort(): void {
    if (this.aborted) return;
    this.aborted = true;
    this.reason = abortError;
    this.dispatchEvent(abortEvent);
  }

  throwIfAborted(): void {
    if (this.aborted) throw abortError;
  }

  addEventListener(_type: string, listener: (event: Event) => void): void {
    (this.#listeners ??= new Set()).add(listener);
  }

  removeEventListener(_type: string, listener: (event: Event) => void): void {
    this.#listeners?.delete(listener);
  }

  dispatchEvent(event: Event): boolean {
    for (const listener of this.#listeners ?? []) listener(event);
    return true;
  }
}

const abortError = new DOMException("This operation was aborted", "AbortError");
const abortEvent = new Event("abort");
