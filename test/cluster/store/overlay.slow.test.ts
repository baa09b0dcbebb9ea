/**
 * Pages of an overlay that changes between them.
 */
import { expect, test } from "vitest";
import { Overlay } from "../../../cluster/store/overlay.ts";
import { compareKeys, keys } from "../../../select/keys.ts";

test("pages show old and new keys in order, with deletions", () => {
  const overlay = new Overlay(() => undefined);
  const model = new Map<string, number | undefined>();
  for (let n = 1; n <= 7000; n++) {
    const high = n % 2 === 0 ? "\uffff" : "\u{10000}";
    const key = `${n % 10}${n > 6000 ? high : ""}${(n * 7919) % 5000}`;
    const value = n % 3 === 0 ? undefined : n;
    overlay.set(key, value, false);
    model.set(key, value);
    if (n % 700 !== 0) continue;
    const all = [...model].sort(([a], [b]) => compareKeys(a, b));
    expect(overlay.page("", "z", Infinity)).toEqual(all);
    const part = all.filter(([one]) => one.startsWith("4"));
    expect(overlay.page("4", "5", Infinity)).toEqual(part);
    let live = 0;
    const last = part.findIndex(([, one]) => one !== undefined && ++live === 20);
    expect(overlay.page("4", "5", 20)).toEqual(part.slice(0, last + 1));
  }
});

const large = new Uint8Array(100_000);

test.each([
  { data: large },
  { vars: large },
  { lastDetails: large },
  { lock: { details: large } },
  { packed: { data: large } },
  { atEnd: [{ value: large }] },
  { selects: [{ result: { data: large } }] },
])("the size of a state counts its large field %#", (fields) => {
  const overlay = new Overlay(() => undefined);
  overlay.set(keys.state("a"), { selects: [], ...fields }, true);
  expect(overlay.bytes).toBeGreaterThan(large.length);
});
