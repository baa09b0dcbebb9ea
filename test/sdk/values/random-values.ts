/**
 * Random values of every type that can be stored, with the objects that only look like forms.
 */
import { registerForm } from "../../../sdk/sdk.ts";

export class Money {
  readonly #cents: bigint;
  /** A comparison does not see a private field. */
  readonly shown: string;

  constructor(cents: bigint) {
    this.#cents = cents;
    this.shown = `${cents} cents`;
  }

  get cents(): bigint {
    return this.#cents;
  }
}

registerForm(Money, { name: "test.money", write: (money) => money.cents, read: (cents) => new Money(cents) });

const leaves: readonly (() => unknown)[] = [
  ...[null, true, "", "é\u{1F600}\n", "2026-01-01T00:00:00.000Z", 0, -0, 1.5, 2 ** 53, -1e20, 1e21, 5e-324].map(
    (one) => () => one,
  ),
  ...[NaN, Infinity, -Infinity, 0n, -(2n ** 70n), 9007199254740993n].map((one) => () => one),
  () => new Date(1_700_000_000_123),
  () => new Date(-8.64e15),
  () => new URL("https://example.org/a?b=%20#c"),
  () => Buffer.from("hello"),
  () => Buffer.alloc(0),
  () => new Uint8Array([0, 255]),
  () => new Money(3000n),
  () => Object.assign(new TypeError("no", { cause: new Date(0) }), { status: 404 }),
  () => ({ $slct: "date", value: "2026-01-01T00:00:00.000Z" }),
  () => ({ $slct: "bytes", base64: "AQID" }),
  () => ({ $slct: "escaped", json: "1" }),
  () => ({ $slct: "encoded", value: 1 }),
  () => ({ $slct: "lost", value: "a socket" }),
  () => ({ $slct: "history", chan: "c", last: "" }),
  () => ({ $slct: `slctv1~c~~1~${"0".repeat(24)}~${"1".repeat(64)}`, bytes: 5 }),
];
const names = ["a", "b", "7", "value", "$slct", "input", "error", "none", "dates", "toString", "__proto__"];

/** The same seed gives an equal value, which shares nothing with the earlier ones. */
export function randomValue(seed: number): unknown {
  let state = seed;
  const below = (count: number) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * count);
  };
  const draw = (depthLeft: number): unknown => {
    const several = () => Array.from({ length: below(5) }, () => draw(depthLeft - 1));
    below(2);
    switch (depthLeft === 0 ? 0 : below(8)) {
      case 1:
        return [...several(), ...(below(4) === 0 ? [undefined] : [])];
      case 2:
      case 3:
        return Object.fromEntries(several().map((one) => [names[below(names.length)], one]));
      case 4:
        return new Map(several().map((one) => [draw(0), one]));
      case 5:
        return new Set(several());
      case 6:
        return { $slct: "map", value: several() };
      default:
        return leaves[below(leaves.length)]?.();
    }
  };
  return draw(3);
}
