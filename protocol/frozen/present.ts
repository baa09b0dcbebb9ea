/**
 * Objects with optional members.
 */

type Optional<T> = { [K in keyof T]-?: undefined extends T[K] ? K : never }[keyof T];

export type Present<T> = Omit<T, Optional<T>> & { [K in Optional<T>]?: Exclude<T[K], undefined> };

/**
 * Drops members that are `undefined`. It is faster than conditional spreads: in Node.js 20, a literal that begins with a
 * spread and then adds a member takes twenty times as long as one that begins with a member.
 */
export function present<const T extends object>(members: T): Present<T> {
  const found: Record<string, unknown> = {};
  for (const name in members) {
    const value = members[name];
    if (value !== undefined) found[name] = value;
  }
  return found as Present<T>;
}
