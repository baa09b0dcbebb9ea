/** A value that several components share. Those that call `use` are drawn again when it changes. */
import { useLayoutEffect, useState } from "preact/hooks";

export function cell<T>(value: T) {
  const readers = new Set<(next: () => T) => void>();
  return {
    get: () => value,
    set(next: T): void {
      value = next;
      for (const reader of readers) reader(() => next);
    },
    use(): T {
      const [, reader] = useState(() => value);
      useLayoutEffect(() => {
        readers.add(reader);
        return () => void readers.delete(reader);
      }, []);
      return value;
    },
  };
}
