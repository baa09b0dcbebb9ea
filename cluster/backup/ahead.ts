/**
 * Runs several requests to a store at once, because each one spends most of its time waiting.
 */

/**
 * Yields the results of `start` in the order of `items`, while up to `count` calls are under way. Calls that are under
 * way when the reader stops end by themselves, and their results are dropped.
 */
export async function* ahead<T, R>(
  items: AsyncIterable<T> | Iterable<T>,
  count: number,
  start: (item: T) => Promise<R>,
): AsyncGenerator<R> {
  const started: Promise<R>[] = [];
  for await (const item of items) {
    const result = start(item);
    // The error reaches the reader when the reader awaits this result. Until then it must not count as unhandled.
    result.catch(() => undefined);
    started.push(result);
    if (started.length >= count) yield* started.splice(0, 1);
  }
  yield* started;
}

/** Calls `use` for each item, with up to `count` calls under way. The first error ends it. */
export async function forEachAhead<T>(
  items: AsyncIterable<T> | Iterable<T>,
  count: number,
  use: (item: T) => Promise<unknown>,
): Promise<void> {
  const calls = ahead(items, count, use);
  while ((await calls.next()).done !== true);
}
