/** What a repair does about the channels and values that the repeated part of a run has used. */
import { describe, expect, test } from "vitest";
import { encrypted, Failure, otherwise, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster } from "../../sdk/cluster-fixture.ts";
import { begin, client, did, effect, fragile, id, outputOf, repair, useStage, type Code } from "./stage.ts";

useStage();

const secret = { codec: encrypted(new Uint8Array(16)) };
const run = () => client.run(id);

async function offer(chan: string, value: string): Promise<void> {
  await cluster.client.makeChannel(chan, 5);
  await cluster.client.send(chan, value);
}

describe("a value whose compensation is registered right after its receive", () => {
  const paid: Code = async (p) => {
    const payment = await p.inbox<string>("paid");
    p.defer(() => effect(p, `refund ${payment}`));
    await effect(p, "reserve");
    await fragile(p, `ship ${payment}`);
  };
  async function pay(payment: string): Promise<void> {
    await run().tell("paid", payment);
    await cluster.advance("10m");
  }

  test.for([{}, secret])("is not used again after that compensation, with the options %#", async (options) => {
    await begin(paid, options);
    await pay("first");
    for (const call of [() => run().retry(), () => run().reset("start"), () => run().reset("reserve")])
      await expect(call()).rejects.toThrow(/may have reversed the value of operation 1/);
    await repair(() => run().retry({ dropSignals: true }));
    await pay("second");
    expect(did).toEqual(["reserve", "refund first", "reserve", "ship second"]);
  });

  test("is not used again if a child has put it back into its channel", async () => {
    const relist = workflow("relist", { version: 1 }, async (p, seat: string) => void (await p.send("seats", seat)));
    await offer("seats", "A1");
    const buyer: Code = async (p) => {
      const seat = await p.recv<string>("seats");
      p.defer(() => p.call(relist, seat));
      await fragile(p);
    };
    await begin(buyer, { workflows: [relist] });
    await expect(client.previewRetry(id)).rejects.toThrow(/may have reversed the value/);
  });
});

test("a repair that would lose the value which a repeated child has received is refused", async () => {
  const trip = workflow("trip", { version: 1 }, async (p) => fragile(p, await p.recv<string>("jobs")));
  await offer("jobs", "pizza");
  const shift: Code = async (p) => {
    await effect(p, "rent");
    p.defer(() => effect(p, "return"));
    await p.call(trip, null);
  };
  await begin(shift, { workflows: [trip] });
  await expect(run().retry()).rejects.toThrow(/has received a value from jobs/);
  await expect(run().reset("rent")).rejects.toThrow(/has received a value from jobs/);
  await client.send("jobs", "pizza");
  await repair(() => run().retry({ dropSignals: true }));
  expect(did).toEqual(["rent", "return", "rent", "pizza"]);
});

describe("a private channel", () => {
  const pipeline =
    (buffer: number, work: (p: RunContext, name: string) => PromiseLike<unknown>): Code =>
    async (p) => {
      await effect(p, "charge");
      p.defer(() => effect(p, "refund"));
      const seats = p.chan<number>(buffer);
      const feed = p.go(async (p) => {
        for (const n of [1, 2, 3]) await p.send(seats, n);
        p.close(seats);
      });
      for await (const n of p.range(seats)) {
        await p.sleep("1s");
        await work(p, `print${n}`);
      }
      await feed;
    };

  test("opens again if the part that stays has received all that it has sent", async () => {
    await begin(pipeline(0, effect));
    did.length = 0;
    await repair(() => run().reset("print1"));
    expect(did).toEqual(["print1", "print2", "print3"]);
  });

  test("refuses a point that lies between a send and its receive", async () => {
    await begin(pipeline(1, effect));
    await expect(run().reset("print1")).rejects.toThrow(/between a send and its receive/);
  });

  test("refuses a retry while it has values that the code would send again", async () => {
    await begin(pipeline(1, fragile));
    await expect(run().retry()).rejects.toThrow(`${id}/c/2 still has 1 value`);
    await client.recv(`${id}/c/2`);
    await repair(() => run().retry());
    expect(did).toEqual(["charge", "refund", "charge", "print1", "print2", "print3"]);
  });

  test("without a buffer refuses a later fork too", async () => {
    const quote = workflow("quote", { version: 1 }, async (p, to: string) => void (await p.send(to, 1)));
    const tender: Code = async (p) => {
      const replies = p.chan<number>(0);
      for (const _ of [1, 2]) p.spawn(quote, replies.name);
      for (const name of ["first", "second"]) await p.recv(replies).then(() => effect(p, name));
    };
    await begin(tender, { workflows: [quote] });
    await expect(client.fork(id, { from: "first" })).rejects.toThrow(/has made its own channel/);
  });
});

describe.for([{}, secret])("a close that is repeated, with the options %#,", (options) => {
  test.for<[string, () => string, unknown]>([
    ["succeeds with the same value", () => "receipt", undefined],
    [
      "fails with another value",
      () => `receipt ${did.length}`,
      { Status: "failed", why: "channel app:paid/17 is closed already" },
    ],
  ])("%s", async ([, charge, output]) => {
    await begin(async (p) => {
      const receipt = await p.step("charge", charge);
      p.defer(() => effect(p, "refund"));
      p.close("paid/17", receipt);
      await fragile(p);
    }, options);
    await repair(() => run().retry());
    expect((await outputOf()) ?? undefined).toEqual(output);
  });
});

describe("a retry waits again if the code has thrown right after", () => {
  test.for<[string, Code]>([
    ["a send at a closed channel", async (p) => void (await p.send("seats", "A2"))],
    ["a receive at a closed channel", async (p) => void (await p.recv("seats"))],
  ])("%s", async ([, code]) => {
    await cluster.client.closeChannel("seats");
    await begin(code);
    await client.deleteChannel("seats");
    await offer("seats", "A1");
    await repair(() => run().retry());
    expect(await run().get()).toMatchObject({ Status: "completed" });
  });

  test("`otherwise`", async () => {
    await begin(async (p) => {
      const r = await p.select({ seat: p.recv("seats"), none: otherwise() });
      if (r.tag === "none") throw new Failure("sold out");
      return r.value;
    });
    await offer("seats", "A1");
    await repair(() => run().retry());
    expect(await outputOf()).toBe("A1");
  });
});
