/**
 * `test.fails` accepts any error, even one of the setup. So a test here states what is right with {@link rule}, and its
 * file fails if the test has not come that far.
 */
import { afterAll, afterEach, beforeEach, expect } from "vitest";

let isReached = false;

/** `expect`, for the one assertion that the fault breaks. It is the last statement of its test. */
export function rule<T>(actual: T, message?: string) {
  isReached = true;
  return expect(actual, message);
}

export function useRules(): void {
  const broken: string[] = [];
  beforeEach(() => {
    isReached = false;
  });
  afterEach(({ task }) => {
    if (task.fails && !isReached) broken.push(`${task.name}: ${task.result?.errors?.[0]?.stack ?? "it has no rule"}`);
  });
  afterAll(() => {
    if (broken.length > 0) throw new Error(`these tests have failed before their rule:\n${broken.join("\n")}`);
  });
}
