/** A signal that a branch or a race has taken is handled once, returns to its inbox, or is shown as unread. */
import { beforeEach, describe, expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;
let booked: unknown[] = [];
let warnings: string[] = [];
let isDown = false;
beforeEach(() => {
  booked = [];
  warnings = [];
  isDown = false;
});

/** The runs that the finding `unread` lists for the inbox `coupon`. */
const listed = async () =>
  (await cluster.client.listFindings()).Findings.flatMap(({ Kind, Members, Error = "" }) =>
    Kind === "unread" && Error.endsWith("from coupon.") ? Members : [],
  );
const isListed = async () => (await listed()).length > 0;

const book = (p: RunContext, value: unknown) =>
  p.step(
    "book",
    () => {
      if (isDown) throw new Error("down");
      booked.push(value);
    },
    { retry: { attempts: 10, first: "10m", max: "10m" } },
  );
const booking: Code = async (p) => {
  for (;;) await book(p, await p.inbox("coupon"));
};
const twice = (p: RunContext, body: Code) => p.loop(0, (n, p) => body(p).then(() => (n === 1 ? p.done() : n + 1)));
const beside =
  (branch: Code): Code =>
  (p) => {
    void p.go(branch);
    return p.sleep("1m");
  };

function deploy(code: Code, cached = 0) {
  const warn = (text: string) => void warnings.push(text);
  return quietWorker({ workflows: [workflow("job", { version: 1 }, code)], warn, cached });
}
const start = () => cluster.client.start({ name: "job", version: "1" }, null, { id: "1" });
const tell = (value: unknown, name = "coupon") => cluster.client.run("job/1").tell(name, value);
const result = () => cluster.complete(cluster.client.run("job/1").result());
const unread = async () => (await cluster.client.run("job/1").get()).Unread;

/** No worker runs when the values come, nor when the minute is over. */
async function throughOutage(code: Code, send = () => tell("a").then(() => tell("b"))): Promise<void> {
  const first = deploy(code);
  await start();
  await cluster.advance("10s");
  await cluster.complete(first.stop());
  await send();
  await cluster.advance("2m");
  deploy(code);
}

describe("a branch is stopped before its step has begun", () => {
  const inScope: Code = (p) => p.scope(beside(booking));
  const loser: Code = (p) => p.select({ work: p.go(booking), late: p.after("1m") });
  const timed: Code = (p) => p.scope(booking, { timeout: "1m" }).then(null, () => null);
  const failing: Code = (p) =>
    p.loop(0, (_, p) => beside(booking)(p).then(() => Promise.reject(new Failure("no")))).then(null, () => null);
  const failingItem: Code = (p) => p.sleep("1m").then(() => Promise.reject(new Failure("no")));
  const inMap: Code = (p) => p.map([0, 1], (n, p) => (n === 0 ? booking : failingItem)(p)).then(null, () => null);
  const again = (code: Code) => (p: RunContext) => code(p).then(() => code(p));

  test.for<[string, Code]>([
    ["by the end of its iteration", (p) => twice(p, beside(booking))],
    ["by the failure of its iteration", again(failing)],
    ["by the end of its scope", again(inScope)],
    ["by a select", again(loser)],
    ["by a timeout", again(timed)],
    ["by the failure of another item", again(inMap)],
    [
      "in a scope of its own",
      (p) =>
        twice(
          p,
          beside((p) =>
            p
              .inbox("coupon")
              .then((one) => p.scope((p) => book(p, one)))
              .then(() => booking(p)),
          ),
        ),
    ],
  ])("%s, so the signals are booked once and in order", async ([, code]) => {
    await throughOutage(code);
    await result();
    expect([booked, warnings]).toEqual([["a", "b"], []]);
  });

  test("and the value of a plain channel returns too", async () => {
    await cluster.client.makeChannel("jobs", 5);
    const code: Code = (p) =>
      twice(
        p,
        beside(async (p) => book(p, await p.recv("jobs"))),
      );
    await throughOutage(code, () => cluster.client.send("jobs", "a").then(() => undefined));
    await result();
    expect(booked).toEqual(["a"]);
  });

  test("and a receive that waits already gets the signal", async () => {
    const code: Code = async (p) => {
      const later = p.go((p) => p.sleep("1s").then(() => p.inbox("coupon")));
      await inScope(p);
      return later;
    };
    await throughOutage(code, () => tell("a"));
    expect(await result()).toBe("a");
  });

  test("by the end of its run, so the signal is unread", async () => {
    await throughOutage(beside(booking), () => tell("a"));
    await result();
    await cluster.advance("1s");
    expect(await listed()).toEqual(["job/1"]);
  });

  test("and a retry lets it go on, so the run does not get the signal twice", async () => {
    await throughOutage(
      (p) => p.scope(booking, { timeout: "1m" }),
      () => tell("a"),
    );
    await expect(result()).rejects.toMatchObject({ code: "timeout" });
    await cluster.client.run("job/1").retry();
    await expect(result()).rejects.toMatchObject({ code: "timeout" });
    expect(booked).toEqual(["a"]);
  });
});

describe.for([0, 10])("with %i cached runs, a stopped branch has counted its signal in p.vars", (cached) => {
  const counting = (work: Code): Code => {
    const branch: Code = async (p) => {
      const amount = Number(await p.inbox("coupon"));
      p.vars["sum"] = Number(p.vars["sum"] ?? 0) + amount;
      await work(p);
    };
    return (p) => twice(p, beside(branch)).then(() => Number(p.vars["sum"]));
  };

  test("and its step has not begun, so the signal counts once and is unread", async () => {
    await throughOutage(
      counting((p) => book(p, 100)),
      () => tell(100),
    );
    expect([await result(), booked, await unread()]).toEqual([100, [], { coupon: 1 }]);
  });

  test("and waits for a send, so the signal counts once and is unread", async () => {
    await cluster.client.makeChannel("full", 0);
    deploy(
      counting((p) => p.send("full", 1)),
      cached,
    );
    await start();
    await tell(100);
    expect([await result(), await unread()]).toEqual([100, { coupon: 1 }]);
  });
});

test.for<[string, Code, boolean]>([
  ["waits for a timer", (p) => p.sleep("1h"), true],
  [
    "waits for the next attempt of its step",
    (p) => p.step("down", () => Promise.reject(new Error("down")), { retry: { first: "10m" } }),
    true,
  ],
  ["has done a part of its work", (p) => p.step("first", () => (isDown = true)).then(() => book(p, "a")), true],
  ["has done its work, and sleeps", (p) => book(p, "a").then(() => p.sleep("1h")), false],
  ["waits for the next signal", (p) => p.inbox("coupon"), false],
])("a branch that %s has counted its signal once", async ([, rest, isUnread]) => {
  const code: Code = (p) =>
    p.loop<number, number>(0, async (sum, p) => {
      await beside(async (p) => {
        sum += Number(await p.inbox("coupon"));
        await rest(p);
      })(p);
      return p.now() - p.info.startedAt > 100_000 ? p.done(sum) : sum;
    });
  deploy(code);
  await start();
  await tell(5);
  await cluster.advance("90s");
  const { Records } = await cluster.client.getTimeline("job/1");
  expect(Records.filter(({ Status }) => Status === "unread")).toHaveLength(Number(isUnread));
  expect([await result(), await unread()]).toEqual([5, isUnread ? { coupon: 1 } : undefined]);
  expect(await isListed()).toBe(isUnread);
});

describe.for([0, 10])("with %i cached runs, code is stopped with a signal that it may not have used", (cached) => {
  const timed = (body: Code) => (p: RunContext) => p.scope(body, { timeout: "1m" }).then(null, () => null);
  const thenAddress: Code = async (p) => book(p, [await p.inbox("coupon"), await p.inbox("address")]);
  const fromHelper: Code = async (p) => {
    const coupon = await p.go((p) => p.inbox("coupon"));
    await p.sleep("1h");
    await book(p, coupon);
  };
  const thenMap: Code = (p) => p.inbox("coupon").then(() => p.map([1], (_, p) => p.sleep("1h")));
  const sleepsAndCleans: Code = async (p) => {
    try {
      await p.inbox("coupon");
      await p.sleep("1h");
    } finally {
      await p.step("unlock", () => null);
    }
  };
  const storing: Code = async (p) => {
    await book(p, await p.inbox("coupon"));
    await p.inbox("address");
  };
  const keeping: Code = async (p) => {
    p.vars["coupon"] = await p.inbox("coupon");
    await p.inbox("address");
  };
  const collecting: Code = async (p) => {
    for (;;) await p.inbox("coupon");
  };
  const bookedAround: Code = async (p) => {
    await book(p, await p.go((p) => p.inbox("coupon")));
    await p.inbox("address");
  };

  test.for<[string, Code, boolean]>([
    ["a scope waits for another signal", timed(thenAddress), true],
    ["a branch waits for another signal", beside(thenAddress), true],
    ["a helper has returned it", timed(fromHelper), true],
    ["the item of a map sleeps", timed(thenMap), true],
    ["it sleeps, and then a finally cleans up", timed(sleepsAndCleans), true],
    ["a step has stored it", timed(storing), false],
    ["a step has stored what a helper has returned", timed(bookedAround), false],
    ["a variable of the run has it", timed(keeping), false],
    ["a scope waits for the next such signal", timed(collecting), false],
    ["the code around the scope has it", (p) => p.inbox("coupon").then(() => timed((p) => p.inbox("other"))(p)), false],
  ])("%s", async ([, code, isDropped]) => {
    deploy(code, cached);
    await start();
    await tell("a");
    await result();
    expect([await isListed(), await unread()]).toEqual([isDropped, undefined]);
  });

  test.for<[string, Code, boolean]>([
    ["in its main function", thenAddress, true],
    ["in a branch", (p) => p.go(thenAddress), true],
    ["after a step has stored it", storing, false],
  ])("the run is cancelled %s", async ([, code, isDropped]) => {
    deploy(code, cached);
    await start();
    await tell("a");
    await cluster.advance("10s");
    await cluster.client.run("job/1").cancel();
    await expect(result()).rejects.toMatchObject({ code: "cancelled" });
    expect(await isListed()).toBe(isDropped);
  });

  test("the finding names each run", async () => {
    deploy(timed(thenAddress), cached);
    for (const id of ["1", "2"]) {
      await cluster.client.start({ name: "job", version: "1" }, null, { id });
      await cluster.client.run(`job/${id}`).tell("coupon", "a");
    }
    await cluster.advance("2m");
    expect((await listed()).sort()).toEqual(["job/1", "job/2"]);
  });

  test("a finally has cleaned up in place of its step", async () => {
    const cleaning: Code = async (p) => {
      try {
        await book(p, await p.inbox("coupon"));
      } finally {
        await p.step("unlock", () => null);
      }
    };
    await throughOutage(timed(cleaning), () => tell("a"));
    await result();
    expect([booked, await isListed()]).toEqual([[], true]);
  });
});

describe("the work on a signal ends after its branch was due to stop, while no worker runs", () => {
  const child = workflow("child", { version: 1 }, (p) => p.sleep("90s"));
  const calling: Code = (p) => p.call(child, null);
  // A send to an inbox can still succeed after the timeout, unlike one at a shared channel.
  const out = "other/1/~in/out";
  const sending: Code = (p) => p.send(out, 1);
  const sleeping: Code = (p) => p.sleep("90s");
  const timed = (branch: Code) => (p: RunContext) => p.scope(branch, { timeout: "1m" }).then(null, () => "stopped");
  const inScope = (branch: Code) => (p: RunContext) => p.scope(beside(branch)).then(() => "stopped");
  const andBooking = (work: Code) => (p: RunContext) => work(p).then(() => book(p, "a"));

  test.for<[string, (branch: Code) => Code, Code, string, "handled" | "unread"]>([
    ["a child", timed, calling, "a", "handled"],
    ["a send", timed, sending, "a", "handled"],
    ["a timer", timed, sleeping, "stopped", "unread"],
    ["a send before a timer", timed, (p) => sending(p).then(() => sleeping(p)), "stopped", "unread"],
    ["a timer before a child", timed, (p) => sleeping(p).then(() => calling(p)), "stopped", "unread"],
    ["a timer of an inner branch before a step", timed, andBooking((p) => p.go(sleeping)), "stopped", "unread"],
    ["a send of an inner branch", timed, (p) => p.go(sending), "a", "unread"],
    ["a child before a step", timed, andBooking(calling), "stopped", "unread"],
    ["a send before a step", timed, andBooking(sending), "stopped", "unread"],
    ["a timer before a step", timed, andBooking(sleeping), "stopped", "unread"],
    ["a send in a scope that has ended", inScope, sending, "stopped", "unread"],
  ])("%s, so the signal does not return", async ([, around, work, output, fate]) => {
    const code: Code = async (p) => {
      const first = await around(async (p) => {
        const coupon = await p.inbox("coupon");
        await work(p);
        return coupon;
      })(p);
      return [first, (await p.select({ again: p.inbox("coupon"), none: p.after("1m") })).tag];
    };
    await cluster.client.makeChannel(out, 0);
    quietWorker({ workflows: [child] });
    const first = deploy(code);
    await start();
    await tell("a");
    await cluster.advance("10s");
    await cluster.complete(first.stop());
    await cluster.advance("2m");
    await cluster.client.recv(out, { wait: 0 }).catch(() => undefined);
    deploy(code);
    expect([await result(), await unread()]).toEqual([[output, "none"], fate === "unread" ? { coupon: 1 } : undefined]);
  });
});

test("a scope that ignores a timeout finishes its step, so the signal does not return", async () => {
  const shielded: Code = (p) => p.scope(async (p) => book(p, await p.inbox("coupon")), { cancel: "ignore" });
  const code: Code = async (p) => {
    await p.scope(shielded, { timeout: "1m" }).then(null, () => null);
    return (await p.select({ again: p.inbox("coupon"), none: p.after("1m") })).tag;
  };
  await throughOutage(code, () => tell("a"));
  expect([await result(), booked, await unread()]).toEqual(["none", ["a"], undefined]);
});

test("a send finds its receiver just before its scope ends, so the signal does not return", async () => {
  await cluster.client.makeChannel("out", 0);
  deploy(async (p) => {
    await p.scope(async (p) => {
      void p.go(async (p) => p.send("out", await p.inbox("coupon")));
      await p.sleep("1m");
      await p.step("drain", () => cluster.client.recv("out"));
    });
    const { tag } = await p.select({ again: p.inbox("coupon"), none: p.after("1m") });
    await book(p, tag);
  });
  await start();
  await tell("a");
  await result();
  expect([booked, await unread()]).toEqual([["none"], undefined]);
});

test("a signal whose step was stopped by the failure of its iteration is unread once", async () => {
  isDown = true;
  deploy((p) => p.loop(0, (_, p) => beside(booking)(p).then(() => Promise.reject(new Failure("no")))));
  await start();
  await tell("a");
  await expect(result()).rejects.toThrow("no");
  expect(await unread()).toEqual({ coupon: 1 });
});

test.for<[string, () => Promise<unknown>]>([
  ["a retry lets its branch continue", () => cluster.client.run("job/1").retry()],
  ["a reset returns it", () => cluster.client.run("job/1").reset("start")],
])("a signal whose step was stopped is no longer unread after %s", async ([, repair]) => {
  isDown = true;
  deploy((p) => p.scope(async (p) => book(p, await p.inbox("coupon")), { timeout: "1m" }));
  await start();
  await tell("a");
  await expect(result()).rejects.toMatchObject({ code: "timeout" });
  expect(await unread()).toEqual({ coupon: 1 });
  isDown = false;
  await repair();
  await result();
  expect([booked, await unread()]).toEqual([["a"], undefined]);
});

describe.for([0, 10])("with %i cached runs, a receive that has lost a race", (cached) => {
  test("takes no later signal", async () => {
    deploy(async (p) => {
      await Promise.race([p.inbox("coupon"), p.sleep("1m")]);
      await p.sleep("1m");
      return p.inbox("coupon");
    }, cached);
    await start();
    await cluster.advance("90s");
    await tell("a");
    expect([await result(), warnings]).toEqual(["a", []]);
  });

  test("returns the signal that it has taken at the same time", async () => {
    await start();
    for (const value of [0, 1, 2, 3, 4, 5]) await tell(value, value % 2 === 0 ? "even" : "odd");
    deploy(async (p) => {
      const seen: unknown[] = [];
      while (seen.length < 6) seen.push(await Promise.race([p.inbox("even"), p.inbox("odd")]));
      return seen;
    }, cached);
    const seen = (await result()) as number[];
    expect([seen.filter((n) => n % 2 === 0), seen.filter((n) => n % 2 === 1)]).toEqual([
      [0, 2, 4],
      [1, 3, 5],
    ]);
  });

  test("waits again if the code uses it again", async () => {
    deploy(async (p) => {
      const next = p.inbox("coupon");
      let ticks = 0;
      while ((await Promise.race([next, p.sleep("1m")])) === undefined) ticks += 1;
      await p.sleep("1s");
      return [ticks, await next];
    }, cached);
    await start();
    await cluster.advance("150s");
    await tell("a");
    expect(await result()).toEqual([2, "a"]);
  });

  test("stays open if other code awaits it", async () => {
    deploy(async (p) => {
      const next = p.inbox("coupon");
      const booking = next.then((value) => book(p, value));
      await Promise.race([next, p.sleep("1m")]);
      await booking;
    }, cached);
    await start();
    await cluster.advance("90s");
    await tell("a");
    await result();
    expect(booked).toEqual(["a"]);
  });
});

test.for<[string, (p: RunContext) => ReturnType<RunContext["go"]>, boolean]>([
  ["The step book", (p) => book(p, "a"), false],
  ["The step book", (p) => book(p, "a"), true],
  ["p.go", (p) => p.go((p) => p.sleep("1h")), false],
  ["p.scope", (p) => p.scope((p) => p.sleep("1h")), true],
])("%s that has lost a select throws if the code waits for it again", async ([name, begin, isSelected]) => {
  isDown = true;
  deploy(async (p) => {
    const work = begin(p);
    await p.select({ work, slow: p.after("1s") });
    await (isSelected ? p.select({ work, slower: p.after("1h") }) : work);
  });
  await start();
  await cluster.advance("5s");
  const { Problem } = await cluster.client.run("job/1").get();
  expect(Problem?.Message).toContain(`${name} has lost a select, which has stopped it`);
});
