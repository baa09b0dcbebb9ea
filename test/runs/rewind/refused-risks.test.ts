import { expect, test } from "vitest";
import { refusalText } from "../../../runs/requests/rewind/refused-risks.ts";

const risk = (name: string | number) => ({ why: `Risk ${name}.`, ways: `Avoid ${name}.` });
const first = 'Risk a. Avoid a. To accept this risk, give "force".';

test.each([
  ["only itself", [], first],
  ["no risk twice", ["a", "b", "b"], `${first} That also accepts 1 further risk. Risk b.`],
  [
    "at most five further risks",
    [1, 2, 3, 4, 5, 6, 7],
    `${first} That also accepts 7 further risks. These are the first 5. Risk 1. Risk 2. Risk 3. Risk 4. Risk 5.`,
  ],
])("the refusal of a risk names %s", (_, further, text) => {
  expect(refusalText(risk("a"), further.map(risk))).toBe(text);
});
