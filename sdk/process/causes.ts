/**
 * Which operation an error came from. A failed run stores that, and a retry repeats exactly those operations.
 *
 * Errors are followed by identity, through `cause` and the `errors` of an `AggregateError`. Their text plays no part.
 */

const origins = new WeakMap<object, readonly string[]>();
/** The most errors that are followed from one. */
const errorsMax = 2048;

export function causedBy<E>(error: E, ...ops: readonly string[]): E {
  if (typeof error === "object" && error !== null && ops.length > 0) origins.set(error, ops);
  return error;
}

/** The operations whose errors `thrown` is, or wraps. */
export function causesOf(thrown: unknown): readonly string[] {
  const [errors, ops] = [new Set([thrown]), new Set<string>()];
  for (const error of errors) {
    if (typeof error !== "object" || error === null || errors.size > errorsMax) continue;
    const { cause, errors: parts } = error as { readonly cause?: unknown; readonly errors?: unknown };
    const own = origins.get(error);
    if (own) for (const op of own) ops.add(op);
    else for (const one of [cause, ...(Array.isArray(parts) ? (parts as unknown[]) : [])]) errors.add(one);
  }
  return [...ops];
}
