/**
 * A workflow that has a large value in every place: its input, a step, a child, an activity, a signal and its result.
 */
import { activity, encrypted, implement, typed, workflow } from "slct/sdk";

export const mebibyte = 2 ** 20;
export const codec = encrypted(new Uint8Array(32).fill(7));

const measure = activity<string, number>("scale", "measure");
const ending = workflow("ending", { version: 1 }, (p, text: string) => p.step("cut", () => text.slice(-4)));
const signals = { review: typed<string>() };

/** Its step prints a line, so that a test counts how often it has run. */
export const report = workflow("report", { version: 1, signals }, async (p, draft: string) => {
  const text = await p.step("write", () => {
    console.log("written");
    return `${draft.padEnd(8 * mebibyte - 4, "w")}done`;
  });
  const end = await p.call(ending, text);
  const review = await p.inbox("review");
  return { end, length: await p.call(measure, text), text: draft + review };
});

export const served = { workflows: [report, ending], activities: [implement(measure, (text) => text.length)] };
