/** What the benchmark needs of a workflow engine, and the body of a step, which is the same on all engines. */
import { setTimeout as pause } from "node:timers/promises";

export interface Input {
  readonly seed: number;
  /** The number of steps, or of children. */
  readonly count: number;
}

/** Each function starts a run with a new `id` and resolves with its result. */
export interface Programs {
  /** Applies {@link advance} to the seed `count` times, each time in a durable step. */
  chain(id: string, input: Input): Promise<unknown>;
  /** Child `n` is a chain of one step from `seed + n`. All run at once, and the result lists theirs. */
  fanOut(id: string, input: Input): Promise<unknown>;
  /** Sends `signal` once the start is acknowledged. The run waits for it, and returns its sum with the seed. */
  signalled(id: string, input: { readonly seed: number; readonly signal: number }): Promise<unknown>;
  /** Calls `count` children one after the other. Each returns a page of {@link childPageLength}: see {@link pagedResult}. */
  inTurn(id: string, input: Input): Promise<unknown>;
  /** Step `n` advances `seed + n`. All run at once, and the result lists theirs. */
  atOnce(id: string, input: Input): Promise<unknown>;
  /** As {@link inTurn}, with steps that return pages of {@link stepPageLength}. */
  paged(id: string, input: Input): Promise<unknown>;
  /** Three steps return a cart each, with a durable sleep before the third: see {@link orderResult}. */
  order(id: string, seed: number): Promise<unknown>;
  /** As {@link chain}, with a durable sleep of {@link pollSleepMs} after each step. */
  poll(id: string, input: Input): Promise<unknown>;
  /** Absent if the engine has no such limit. */
  readonly queue?: Queue;
  /** Absent if the engine cannot hand a value from one run to another that it does not know. */
  readonly dispatch?: Dispatch;
}

/** Orders and couriers meet if they have the same `city`. */
export interface Dispatch {
  /** Offers `seed` to all {@link fleets}, and ends when one courier has taken it. */
  parcel(id: string, input: Parcel): Promise<unknown>;
  /** Takes `count` parcels of its fleet in turn, and advances each in a step. The result is the sum. */
  courier(id: string, input: Shift): Promise<unknown>;
}

export interface Parcel {
  readonly city: string;
  readonly seed: number;
}

export interface Shift {
  readonly city: string;
  readonly fleet: string;
  readonly count: number;
}

export const fleets = ["bike", "car", "van", "truck"] as const;

/** Chains of one step, of which at most {@link queueConcurrency} run at a time. */
export interface Queue {
  /** Resolves when the start is acknowledged. */
  add(id: string, seed: number): Promise<unknown>;
  result(id: string): Promise<unknown>;
}

export const queueConcurrency = 100;
export const pollSleepMs = 10;
export const [childPageLength, stepPageLength] = [1000, 16_000];

export interface Engine extends Programs {
  readonly nodePids: readonly number[];
  readonly workerPid: number;
  /** Totals since the start, if the engine has them. */
  counters?(): Promise<Readonly<Record<string, number>>>;
  /** Rejects when the worker has ended. Its runs would otherwise wait forever. */
  readonly failed: Promise<never>;
  stop(): Promise<void>;
}

/** Park and Miller's generator. Its period is long, so a missing or doubled step gives another result. */
export function advance(value: number): number {
  return (value * 16_807) % 2_147_483_647;
}

export interface Page {
  readonly value: number;
  readonly text: string;
}

/** Random digits, so that a page compresses as little as hex does, and no two pages in a row have the same text. */
const book = (() => {
  let value = 1;
  return Array.from({ length: 150_000 }, () => (value = advance(value)).toString(16).padStart(8, "0")).join("");
})();

/** The page that follows `value`. */
export function pageAfter(value: number, length: number): Page {
  const start = advance(value) % (book.length - length);
  return { value: advance(value), text: book.slice(start, start + length) };
}

/** Gets `count` pages in turn. @returns the last value plus the length of all texts */
export async function pagedResult({ seed, count }: Input, next: (value: number) => PromiseLike<Page>): Promise<number> {
  let [value, length] = [seed, 0];
  for (let left = count; left > 0; left--) {
    const page = await next(value);
    [value, length] = [page.value, length + page.text.length];
  }
  return value + length;
}

/** About 2 kB of nested JSON. */
export interface Cart {
  readonly value: number;
  readonly customer: { readonly id: string; readonly address: { readonly city: string; readonly zip: string } };
  readonly lines: readonly CartLine[];
}

interface CartLine {
  readonly sku: string;
  readonly quantity: number;
  readonly price: { readonly cents: number; readonly currency: string };
  readonly tags: readonly string[];
}

const cartLines = 20;
const serviceMs = 20;
const orderSleepMs = 200;

/** The cart that follows `value`. */
export function cartAfter(value: number): Cart {
  const lines = Array.from({ length: cartLines }, (_, n): CartLine => {
    const item = advance(value + n);
    return {
      sku: `sku-${item.toString(16)}`,
      quantity: 1 + (item % 5),
      price: { cents: item % 10_000, currency: "EUR" },
      tags: ["stock", `aisle-${item % 40}`],
    };
  });
  const customer = { id: `customer-${value}`, address: { city: "Lisbon", zip: String(value % 10_000) } };
  return { value: advance(value), customer, lines };
}

/** The body of a step of an order. It waits as it would for another service. */
export async function fetchCart(value: number): Promise<Cart> {
  await pause(serviceMs);
  return cartAfter(value);
}

/** The durable operations of an engine that an order uses. */
export interface OrderOperations {
  step(name: string, value: number): PromiseLike<Cart>;
  sleep(ms: number): PromiseLike<unknown>;
}

/** @returns the last value plus the price of all three carts */
export async function orderResult(seed: number, durably: OrderOperations): Promise<number> {
  const reserved = await durably.step("reserve", seed);
  const charged = await durably.step("charge", reserved.value);
  await durably.sleep(orderSleepMs);
  const shipped = await durably.step("ship", charged.value);
  const lines = [reserved, charged, shipped].flatMap((cart) => cart.lines);
  return lines.reduce((total, { quantity, price }) => total + quantity * price.cents, shipped.value);
}
