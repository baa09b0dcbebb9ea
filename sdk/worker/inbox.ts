/**
 * Events for one reader, in order. Unlike a race between promises, waiting here leaves nothing behind at those who send.
 */
export class Inbox<T> {
  readonly #events: T[] = [];
  #failure: { readonly error: unknown } | undefined;
  #wake: () => void = () => undefined;

  push(event: T): void {
    this.#events.push(event);
    this.#wake();
  }

  /** From now on, {@link next} throws. */
  fail(error: unknown): void {
    this.#failure ??= { error };
    this.#wake();
  }

  /** Makes {@link next} ask `hasOther` again. */
  wake(): void {
    this.#wake();
  }

  /** Undefined if there is no event, and the reader has something else to do. */
  async next(hasOther: () => boolean): Promise<T | undefined> {
    for (;;) {
      if (this.#failure) throw this.#failure.error;
      const event = this.#events.shift();
      if (event !== undefined || hasOther()) return event;
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }
}
