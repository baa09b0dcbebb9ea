/**
 * Slow tools and slow answers of the model wait here until the story lets them finish.
 */
export class Gates {
  #waiting: { readonly name: string; readonly open: () => void }[] = [];
  #areOpen = false;

  /** Resolves when its gate opens, or when `signal` aborts. */
  pass(name: string, signal?: AbortSignal): Promise<void> {
    if (this.#areOpen || signal?.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const open = () => {
        this.#waiting = this.#waiting.filter((gate) => gate.open !== open);
        resolve();
      };
      this.#waiting.push({ name, open });
      signal?.addEventListener("abort", open);
    });
  }

  /** @returns the name of the gate, if something has waited */
  openOne(choice: number): string | undefined {
    const gate = this.#waiting[choice % this.#waiting.length];
    gate?.open();
    return gate?.name;
  }

  openForGood(): void {
    this.#areOpen = true;
    for (const gate of this.#waiting) gate.open();
  }
}
