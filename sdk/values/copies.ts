/**
 * `import` and `require` load a copy of the SDK each, and one program may have both: its own and that of a library.
 */

/** Makes `instanceof` true for instances of this class from the other copy. `name` is the same in both. */
export function joinCopies(own: abstract new (...args: never) => object, name: string): void {
  const mark = Symbol.for(`slct.${name}`);
  Object.defineProperty(own.prototype, mark, { value: true });
  Object.defineProperty(own, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      // Classes that extend `own` inherit this function.
      const isSame = this === own && typeof value === "object" && value !== null && mark in value;
      return isSame || Function.prototype[Symbol.hasInstance].call(this as () => void, value);
    },
  });
}
