/**
 * Replaces a function of an object for a short time, many thousand times a second.
 *
 * A swap assigns to the object that has the function, because defining and deleting properties is much slower.
 */

export type Callable = (this: unknown, ...args: unknown[]) => unknown;

export class Swap {
  readonly #owner: object;
  readonly #name: string;
  readonly #wrap: (real: Callable) => Callable;
  /** The last real function and its replacement. The program may replace the function too, as fake timers do. */
  #last: { readonly real: Callable; readonly wrapped: Callable } | undefined;
  /** The owner or one of its prototypes, while the function is replaced. */
  #holder: object | undefined;

  constructor(owner: object, name: string, wrap: (real: Callable) => Callable) {
    this.#owner = owner;
    this.#name = name;
    this.#wrap = wrap;
  }

  /** Replaces the function. A function that is missing or read-only stays as it is. */
  apply(): void {
    const name = this.#name;
    const real = (this.#owner as Record<string, Callable | undefined>)[name];
    let holder: object | null = this.#owner;
    while (holder && !Object.hasOwn(holder, name)) holder = Reflect.getPrototypeOf(holder);
    if (real === undefined || holder === null) return;
    if (this.#last?.real !== real) this.#last = { real, wrapped: this.#wrap(real) };
    if (Reflect.set(holder, name, this.#last.wrapped)) this.#holder = holder;
  }

  restore(): void {
    if (this.#holder) Reflect.set(this.#holder, this.#name, this.#last?.real);
    this.#holder = undefined;
  }
}
