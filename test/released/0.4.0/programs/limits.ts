/**
 * Mutex, semaphore and rate limiter for all runs on all machines. Each is a channel with a buffer. To limit whole
 * runs or activities, use the options in queues.ts instead.
 *
 * A run takes one place of the lock by a send into the buffer, and releases it by a receive. Blocked runs get places in
 * the order in which they came. After a crash the run continues on another worker and still releases its place.
 */
import { workflow, type Client, type WorkflowContext } from "slct/sdk";

/** Runs `body` while holding one of `places`. With one place this is a mutex. */
export async function holding<T>(p: WorkflowContext, name: string, places: number, body: () => Promise<T>): Promise<T> {
  p.make(name, places);
  await p.send(name, p.info.id);
  try {
    return await body();
  } finally {
    await p.recv(name);
  }
}

export interface Work {
  readonly lock: string;
  readonly places: number;
}

export const careful = workflow("careful", { version: 1 }, (p, { lock, places }: Work) =>
  holding(p, lock, places, async () => {
    await p.step("enter", () => void seen.enter());
    await p.sleep("1s");
    await p.step("leave", () => void seen.leave());
  }),
);

/** Sends one token for each time `every`, and keeps up to `burst` of them. A caller receives a token before it acts. */
export const limiter = workflow(
  "limiter",
  { version: 1 },
  async (p, { tokens, every, burst }: { tokens: string; every: string; burst: number }) => {
    p.make(tokens, burst);
    await p.loop(0, async (n, p) => {
      await p.send(tokens, n);
      await p.sleep(every);
      return n + 1;
    });
  },
);

export const caller = workflow("caller", { version: 1 }, async (p, tokens: string) => {
  await p.recv(tokens);
  return p.now();
});

/** Counts the runs that are inside at the same time. */
export const seen = {
  inside: 0,
  most: 0,
  enter(): void {
    this.inside += 1;
    this.most = Math.max(this.most, this.inside);
  },
  leave(): void {
    this.inside -= 1;
  },
};

export const workflows = [careful, limiter, caller];

export async function* demo(client: Client): AsyncGenerator<string> {
  const run = crypto.randomUUID().slice(0, 8);
  for (const places of [1, 3]) {
    seen.most = 0;
    const work = { lock: `lock-${run}-${places}`, places };
    const all = await Promise.all(Array.from({ length: 6 }, () => client.start(careful, work)));
    await Promise.all(all.map((one) => one.result()));
    yield `${places === 1 ? "mutex" : "semaphore of 3"}: at most ${seen.most} at once`;
  }
  const tokens = `tokens-${run}`;
  const limit = await client.start(limiter, { tokens, every: "500ms", burst: 2 });
  const calls = await Promise.all(Array.from({ length: 5 }, () => client.start(caller, tokens)));
  const times = (await Promise.all(calls.map((one) => one.result()))).sort((a, b) => a - b);
  await limit.cancel();
  const isPaced = times.every((at, n) => n === 0 || at - (times[n - 1] ?? 0) >= 500);
  yield `rate limiter: ${times.length} calls, ${isPaced ? "half a second apart" : "too close"}`;
}
