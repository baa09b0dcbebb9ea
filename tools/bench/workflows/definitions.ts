/** The measured workflows in slct's SDK, with default options. `Programs` in engine.ts says what they do. */
import { typed, workflow } from "slct/sdk";
import {
  advance,
  childPageLength,
  fetchCart,
  fleets,
  orderResult,
  pageAfter,
  pagedResult,
  pollSleepMs,
  queueConcurrency,
  stepPageLength,
  type Input,
  type Parcel,
  type Shift,
} from "./engine.ts";

export const chain = workflow("chain", { version: 1 }, async (p, { seed, count }: Input) => {
  let value = seed;
  for (let left = count; left > 0; left--) value = await p.step("advance", advance.bind(null, value));
  return value;
});

export const fanOut = workflow("fanOut", { version: 1 }, async (p, { seed, count }: Input) => {
  const inputs = Array.from({ length: count }, (_, n) => ({ seed: seed + n, count: 1 }));
  return await Promise.all(inputs.map((input) => p.call(chain, input)));
});

export const signalled = workflow(
  "signalled",
  { version: 1, signals: { signal: typed<number>() } },
  async (p, seed: number) => {
    const { value } = await p.select({ signal: p.inbox("signal") });
    return seed + value;
  },
);

const page = workflow("page", { version: 1 }, (p, value: number) =>
  p.step("page", () => pageAfter(value, childPageLength)),
);

export const inTurn = workflow("inTurn", { version: 1 }, (p, input: Input) =>
  pagedResult(input, (value) => p.call(page, value)),
);

export const atOnce = workflow("atOnce", { version: 1 }, (p, { seed, count }: Input) =>
  Promise.all(Array.from({ length: count }, (_, n) => p.step("advance", () => advance(seed + n)))),
);

export const paged = workflow("paged", { version: 1 }, (p, input: Input) =>
  pagedResult(input, (value) => p.step("page", () => pageAfter(value, stepPageLength))),
);

export const queued = workflow("queued", { version: 1, concurrency: queueConcurrency }, (p, seed: number) =>
  p.step("advance", () => advance(seed)),
);

export const order = workflow("order", { version: 1 }, (p, seed: number) =>
  orderResult(seed, { step: (name, value) => p.step(name, () => fetchCart(value)), sleep: (ms) => p.sleep(ms) }),
);

export const poll = workflow("poll", { version: 1 }, async (p, { seed, count }: Input) => {
  let value = seed;
  for (let left = count; left > 0; left--) {
    value = await p.step("advance", advance.bind(null, value));
    await p.sleep(pollSleepMs);
  }
  return value;
});

export const parcel = workflow("parcel", { version: 1 }, async (p, { city, seed }: Parcel) => {
  const { tag } = await p.select(Object.fromEntries(fleets.map((fleet) => [fleet, p.send(`${city}-${fleet}`, seed)])));
  return tag;
});

export const courier = workflow("courier", { version: 1 }, (p, { city, fleet, count }: Shift) =>
  p.loop<{ trips: number; sum: number }, number>({ trips: 0, sum: 0 }, async (before, p) => {
    const seed = await p.recv<number>(`${city}-${fleet}`);
    const sum = before.sum + (await p.step("advance", () => advance(seed)));
    return before.trips + 1 < count ? { trips: before.trips + 1, sum } : p.done(sum);
  }),
);

/** Waits with variables, so that queries have something to read. */
export const delivery = workflow(
  "delivery",
  { version: 1, signals: { delivered: typed<null>() } },
  async (p, input: { city: string; total: number }) => {
    Object.assign(p.vars, input, { stage: await p.step("pack", () => "packed") });
    await p.select({ delivered: p.inbox("delivered") });
  },
);

export const workflows = [
  delivery,
  chain,
  fanOut,
  signalled,
  page,
  inTurn,
  atOnce,
  paged,
  queued,
  order,
  poll,
  parcel,
  courier,
];
