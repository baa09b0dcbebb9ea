import { expect, it } from "vitest";
import { Receivers, type ReceiverSlot, type SlotEnd } from "../../../cluster/callbacks/receivers.ts";

const host = "h:1";
const down: SlotEnd = { error: "connection refused" };
const at = (name = host, path = "") => ({ host: name, uri: `http://${name}/${path}` });

function open(slots = 64, told: [string, string?][] = []): Receivers {
  const onHost = (...report: [string, string?]) => void told.push(report);
  return new Receivers({ slots, firstMs: 100, maxMs: 5000, factor: 2, random: () => 1 - Number.EPSILON, onHost });
}

/** Starts calls until there is no more room. */
function fill(receivers: Receivers, receiver = at()): ReceiverSlot[] {
  const places: ReceiverSlot[] = [];
  while (receivers.hasRoom(receiver)) places.push(receivers.started(receiver));
  return places;
}

it("a URL leaves places for others of its host, and a host for other hosts", () => {
  const receivers = open();
  expect(fill(receivers)).toHaveLength(16);
  expect(fill(receivers, at(host, "other"))).toHaveLength(8);
  expect(fill(receivers, at("b"))).toHaveLength(16);
  expect(fill(receivers, at("c"))).toHaveLength(12);
  expect(fill(receivers, at("d")).length).toBeGreaterThan(0);
  expect(receivers.isFull).toBe(false);
});

it.each([1, 2, 3, 4, 8])("with %d slots, one call is always possible", (slots) => {
  expect(fill(open(slots)).length).toBeGreaterThan(0);
});

it("calls that run at the same time cause one pause", () => {
  const told: [string, string?][] = [];
  const receivers = open(64, told);
  for (const place of fill(receivers)) receivers.ended(place, down, 1000);
  expect(Math.round(receivers.blockedMs(host, 1000))).toBe(100);
  expect(receivers.blockedMs(host, 1100)).toBe(0);
  expect(receivers.errorOf(host)).toBe("connection refused");
  receivers.ended(receivers.started(at()), "reached", 1100);
  expect(receivers.errorOf(host)).toBeUndefined();
  expect(told).toEqual([[host, "connection refused"], [host]]);
});

it("the pause grows only after a failed try, up to its maximum", () => {
  const receivers = open();
  for (const place of fill(receivers)) receivers.ended(place, down, 0);
  const pauses: number[] = [];
  for (let nowMs = 0, n = 0; n < 8; n++) {
    pauses.push(Math.round(receivers.blockedMs(host, nowMs)));
    nowMs += receivers.blockedMs(host, nowMs);
    const [place, ...more] = fill(receivers);
    expect(more).toEqual([]);
    if (place) receivers.ended(place, down, nowMs);
  }
  expect(pauses).toEqual([100, 200, 400, 800, 1600, 3200, 5000, 5000]);
});

it("of calls from before the pause, a failure changes nothing, and a success ends the pause", () => {
  const receivers = open();
  const [late, later, ...others] = fill(receivers) as [ReceiverSlot, ReceiverSlot, ...ReceiverSlot[]];
  for (const place of others) receivers.ended(place, down, 0);
  receivers.ended(late, down, 90);
  expect(Math.round(receivers.blockedMs(host, 90))).toBe(10);
  receivers.ended(later, "reached", 95);
  expect(receivers.blockedMs(host, 95)).toBe(0);
  expect(fill(receivers)).toHaveLength(16);
});

it("a URL that asks for a pause gets one, and then one more call with each response; others of its host continue", () => {
  const receivers = open();
  const [first, ...others] = fill(receivers) as [ReceiverSlot, ...ReceiverSlot[]];
  receivers.ended(first, { pauseMs: 500 }, 0);
  for (const place of others) receivers.ended(place, "reached", 100);
  expect([receivers.pausedMs(at(), 100), receivers.pausedMs(at(), 500)]).toEqual([400, 0]);
  expect(receivers.pausedMs(at(host, "other"), 100)).toBe(0);
  const rounds = Array.from({ length: 6 }, () => {
    const places = fill(receivers);
    for (const place of places) receivers.ended(place, "reached", 500);
    return places.length;
  });
  expect(rounds).toEqual([1, 2, 4, 8, 16, 16]);
});

it("a URL gets no more calls at once than the operator allows", () => {
  const receivers = new Receivers({ slots: 64, urlSlots: 3, firstMs: 1, maxMs: 1, factor: 1, random: () => 0 });
  expect(fill(receivers)).toHaveLength(3);
  expect(fill(receivers, at(host, "other"))).toHaveLength(3);
});

it("counts failures in a row only", () => {
  const receivers = open();
  for (let n = 0; n < 20; n++) receivers.ended(receivers.started(at()), n % 5 === 4 ? "reached" : down, n);
  expect(receivers.blockedMs(host, 20)).toBe(0);
});
