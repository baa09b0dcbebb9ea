/** Names, comments, messages and tests use the words of the manual. test/tidy/words.ts lists them. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../tidy/sources.js";
import { checkedFiles, oldWordsIn } from "../tidy/words.js";

test.for([
  ["select/x.ts", "const handOuts = [];"],
  ["sdk/worker/x.ts", "// The worker puts it back."],
  ["python/slct/x.py", "def send_pulse(): ..."],
  ["runs/rules/x.ts", "// The process undoes nothing."],
  ["api/x.ts", `refuse("The answer is too long.");`],
  ["sdk/interpreter/x.ts", "const thread = newBranch();"],
  ["select/x.ts", "// The worker still holds the lock."],
] as const)("an old word is found: %s, %s", ([path, text]) => {
  expect(oldWordsIn(path, text)).not.toEqual([]);
});

test.for([
  ["sdk/x.ts", "export type { ProcessContext, isHandedOut };"],
  ["sdk/x.ts", "// The worker process reads process.env."],
  ["sdk/ai/x.ts", "// The model answers."],
  ["cluster/x.ts", "// A thread of another process holds the lock of the directory."],
] as const)("a released name or another meaning is allowed: %s, %s", ([path, text]) => {
  expect(oldWordsIn(path, text)).toEqual([]);
});

test("no file uses an old word", () => {
  const files = checkedFiles();
  expect(files.length).toBeGreaterThan(1000);
  expect(files.flatMap((path) => oldWordsIn(path, readFileSync(join(root, path), "utf8")))).toEqual([]);
});
