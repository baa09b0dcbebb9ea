/**
 * The deadlines of requests, which share one timer: on the machine's clock, under fake timers, and in virtual time.
 */
import { afterEach, describe, expect, test, vi } from "vitest";
import { createClient, systemClock, type ClientOptions, type Fetch } from "../../../sdk/client.ts";

afterEach(() => void vi.useRealTimers());

const hourMs = 3_600_000;

const silent: Fetch = (_, { signal }) =>
  new Promise((_, reject) => signal?.addEventListener("abort", () => reject(signal.reason as Error)));

/** A client whose node never responds. `ended` has the name and the code of each call that has given up. */
function silentClient(options: Partial<ClientOptions> = {}) {
  const client = createClient({ endpoints: "http://slct", fetch: silent, ...options });
  const ended: string[] = [];
  const ask = (name: string, timeoutMs: number, signal = new AbortController().signal) =>
    void client
      .health({ timeoutMs, signal })
      .catch(({ code }: { code: unknown }) => ended.push(`${name} ${String(code)}`));
  return { ask, ended };
}

describe.for<[string, Parameters<typeof vi.useFakeTimers>[0]]>([
  ["timers that move the monotonic clock", { toFake: ["setTimeout", "clearTimeout", "Date", "performance"] }],
  ["timers that leave the monotonic clock behind", { toFake: ["setTimeout", "clearTimeout", "Date"] }],
])("with %s", ([, fakes]) => {
  test.for([hourMs, -hourMs])("a jump of the wall clock by %i ms moves no deadline", async (jumpMs) => {
    vi.useFakeTimers(fakes);
    const { ask, ended } = silentClient();
    ask("first", 3000);
    ask("second", 9000);
    vi.setSystemTime(Date.now() + jumpMs);
    await vi.advanceTimersByTimeAsync(3000);
    expect(ended).toEqual(["first timeout"]);
    ask("third", 3000);
    await vi.advanceTimersByTimeAsync(2000);
    expect(ended).toEqual(["first timeout"]);
    await vi.advanceTimersByTimeAsync(2000);
    expect(ended).toEqual(["first timeout", "third timeout"]);
    await vi.advanceTimersByTimeAsync(4000);
    expect(ended).toEqual(["first timeout", "third timeout", "second timeout"]);
  });

  test.for([hourMs, -hourMs])("a call retries for its whole time after a jump by %i ms", async (jumpMs) => {
    vi.useFakeTimers(fakes);
    const { ask, ended } = silentClient({ fetch: () => Promise.reject(new TypeError("fetch failed")) });
    ask("call", 20_000);
    vi.setSystemTime(Date.now() + jumpMs);
    await vi.advanceTimersByTimeAsync(12_000);
    expect(ended).toEqual([]);
    await vi.advanceTimersByTimeAsync(8000);
    expect(ended).toEqual(["call unreachable"]);
  });
});

test("all requests share one timer, and the last one cancels it, so that the program can end", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  const { ask, ended } = silentClient();
  const controllers = [9000, 3000, 6000].map((timeoutMs) => {
    const controller = new AbortController();
    ask("call", timeoutMs, controller.signal);
    return controller;
  });
  for (const controller of controllers) {
    expect(vi.getTimerCount()).toBe(1);
    controller.abort();
    await vi.advanceTimersByTimeAsync(0);
  }
  expect(ended).toHaveLength(3);
  expect(vi.getTimerCount()).toBe(0);
});

test("a virtual clock gives both the time and the timer", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] });
  const { ask, ended } = silentClient({
    clock: { now: () => Date.now(), after: (ms, run) => systemClock.after(ms, run) },
  });
  ask("first", 3000);
  await vi.advanceTimersByTimeAsync(2000);
  ask("second", 3000);
  await vi.advanceTimersByTimeAsync(2999);
  expect(ended).toEqual(["first timeout"]);
  await vi.advanceTimersByTimeAsync(1);
  expect(ended).toEqual(["first timeout", "second timeout"]);
});
