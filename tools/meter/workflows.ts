/** The workflows that the meter measures. Their steps do almost nothing, so the figures are the cost of slct. */
import { typed, workflow } from "slct/sdk";

export const cart = {
  id: 7,
  lines: Array.from({ length: 20 }, (_, at) => ({
    sku: `sku-7-${at}`,
    count: at,
    price: 9.5 * at,
    note: "gift wrap, leave at the door",
  })),
};

/** Adds 1 to `x` in each of `n` steps. */
export const steps = workflow("steps", { version: 1 }, async (p, { x, n }: { x: number; n: number }) => {
  for (let done = 0; done < n; done++) {
    const given = x;
    x = await p.step("work", () => Promise.resolve(given + 1));
  }
  return x;
});

export const signalled = workflow(
  "signalled",
  { version: 1, signals: { go: typed<number>() } },
  async (p, x: number) => x + (await p.inbox("go")),
);

export const parent = workflow("parent", { version: 1 }, async (p, length: number) => {
  const results = await Promise.all(Array.from({ length }, (_, x) => p.call(steps, { x, n: 1 })));
  return results.length;
});

export const order = workflow("order", { version: 1 }, async (p, given: typeof cart) => {
  const reserved = await p.step("reserve", () => afterIo(given));
  const charged = await p.step("charge", () => afterIo(reserved));
  await p.sleep(200);
  return (await p.step("ship", () => afterIo(charged))).id;
});

function afterIo<T>(value: T): Promise<T> {
  return new Promise((resolve) => setTimeout(resolve, 20, value));
}
