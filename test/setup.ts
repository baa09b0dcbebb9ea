/** Runs before each test file. */
import { expect } from "vitest";
import "./loader.ts";

// Without this, `toEqual` compares bytes one by one, and takes seconds for 100 KB.
expect.addEqualityTesters([
  (a: unknown, b: unknown) =>
    a instanceof Uint8Array && b instanceof Uint8Array && a.constructor === b.constructor
      ? Buffer.compare(a, b) === 0
      : undefined,
]);
