/**
 * Where a client sends its requests, for a thread that has to send some by itself.
 */

export interface Target {
  /** The preferred one first. */
  readonly endpoints: readonly string[];
  readonly headers: Readonly<Record<string, string>>;
}

/** The same in the copies of the SDK that `import` and `require` load. */
const key = Symbol.for("slct.target");

/** The headers have the token, so the property is left out where the client is printed or copied. */
export function withTarget<C extends object>(target: Target | undefined, client: C): C {
  return Object.defineProperty(client, key, { value: () => target });
}

export function targetOf(client: object): Target | undefined {
  return (client as { [key]?: () => Target | undefined })[key]?.();
}
