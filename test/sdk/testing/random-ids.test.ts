/** The search for random IDs in the source of a workflow. */
import { expect, test } from "vitest";
import { workflow, type RunContext } from "../../../sdk/sdk.js";
import { codeWarnings } from "../../../src/testing/code-check.js";

test.each([
  ["const id = uuid();", "uuid"],
  ["const id = (0, module_1.v4)();", "v4"],
  ["await p.loop(0, async (n, p) => ids.nanoid());", "nanoid"],
  ["const id = p.uuid();", undefined],
  ["await p.step('a', () => uuid());", undefined],
  ["const make = () => uuid(); await p.step('a', make);", undefined],
  ["const { uuid } = p; uuid();", undefined],
  ["await p.step('a', randomUUID);", undefined],
])("%s", (code, name) => {
  const run = (0, eval)(`async (p) => { ${code} }`) as (p: RunContext) => Promise<void>;
  const found = codeWarnings(workflow("order", { version: 1 }, run)).map((text) => /(\w+)\(\) outside/.exec(text)?.[1]);
  expect(found).toEqual(name === undefined ? [] : [name]);
});
