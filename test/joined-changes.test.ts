import { pino } from "pino";
import { expect, test } from "vitest";
import { JoinedChanges } from "../src/node/log/joined-changes.ts";

test("changes of one moment are one write, and keep their place among other lines", async () => {
  const writes: string[] = [];
  const logger = pino({}, new JoinedChanges({ write: (text) => writes.push(text), flushSync: () => undefined }));
  const numbers = () => writes.map((text) => text.match(/(?<="n":)\d/g)?.join());
  for (const [n, text] of ["change", "change", "became leader", "change", "change"].entries()) logger.info({ n }, text);
  expect(numbers()).toEqual(["0,1", "2"]);
  await new Promise(setImmediate);
  expect(numbers()).toEqual(["0,1", "2", "3,4"]);
});
