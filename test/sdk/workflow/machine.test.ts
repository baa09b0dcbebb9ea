/**
 * Runs as explicit state machines.
 */
import { describe, expect, expectTypeOf, test } from "vitest";
import { act, after, channel, end, Failure, goto, machine, recv, wait, type Definition } from "../../../sdk/sdk.ts";
import { cluster, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

interface Order {
  readonly item: string;
  readonly reminders: number;
  readonly receipt?: string;
}

const paid = channel<{ amount: number }>("paid");
let charges = 0;

const order: Definition<string, string> = machine<string, Order, string>(
  "order",
  { version: 1 },
  {
    start: (item, p) => {
      p.vars["item"] = item;
      return item === "" ? end("nothing to do") : goto("unpaid", { item, reminders: 0 });
    },
    states: {
      unpaid: wait({
        select: ({ reminders }) => ({ paid: recv(paid), late: after(reminders === 0 ? "1 day" : "2 days") }),
        on: {
          paid: (data, event) => {
            if (event.ok) expectTypeOf(event.value).toEqualTypeOf<{ amount: number }>();
            return event.ok && event.value.amount > 0 ? goto("charge", data) : end("gift");
          },
          late: (data, { at }, p) => {
            p.vars["late"] = at - p.info.startedAt;
            return data.reminders === 2 ? end("forgotten") : goto("unpaid", { ...data, reminders: data.reminders + 1 });
          },
        },
      }),
      charge: act({
        retry: { attempts: 2, first: "1s" },
        step: ({ item }, { idempotencyKey }) => {
          charges += 1;
          if (item === "broken") throw new Error("no bank");
          if (item === "refused") throw new Failure("no funds", { code: "declined" });
          return idempotencyKey;
        },
        done: (data, receipt) => end(`${data.item} ${receipt.length}`),
        failed: (data, error) => (error.code === "declined" ? end("declined") : goto("nowhere", data)),
      }),
    },
    cancelled: ({ item }, reason) => end(`${item} cancelled: ${JSON.stringify(reason)}`),
  },
);

async function start(item: string) {
  charges = 0;
  cluster.worker({ workflows: [order], cached: 0 });
  const started = await cluster.client.start(order, item, { id: "1" });
  await cluster.untilQuiescent();
  return { id: started.id, result: () => started.result() };
}

describe("a machine", () => {
  test("goes from state to state by what happens", async () => {
    const { result } = await start("pizza");
    await cluster.client.send(paid, { amount: 30 });
    expect(await result()).toBe("pizza 36");
    expect(charges).toBe(1);
  });

  test("keeps its state and its data, and nothing else", async () => {
    const { id, result } = await start("pizza");
    await cluster.advance("4 days");
    const { Data, Selects, Vars } = await cluster.client.getState(id);
    const carry = { state: "unpaid", data: { item: "pizza", reminders: 2 } };
    expect(Data).toMatchObject({ loops: { "1": { n: 2, carry } }, journal: [{ op: "start" }] });
    expect(Selects.length).toBe(2);
    expect(Vars).toEqual({ state: "unpaid", item: "pizza", late: 3 * 86_400_000 });
    await cluster.advance("1 day");
    expect(await result()).toBe("forgotten");
  });

  test("tries what it does again, and goes on where that failed", async () => {
    const { result } = await start("refused");
    await cluster.client.send(paid, { amount: 30 });
    expect(await result()).toBe("declined");
    expect(charges).toBe(1);
  });

  test("fails by what no state takes, and by a state that is not there", async () => {
    const { result } = await start("broken");
    await cluster.client.send(paid, { amount: 30 });
    await cluster.advance("1s");
    await expect(result()).rejects.toMatchObject({ code: "no_state", message: "machine order has no state nowhere" });
    expect(charges).toBe(2);
  });

  test("may end where it begins", async () => {
    expect(await (await start("")).result()).toBe("nothing to do");
  });

  test("may end in a way of its own when it is cancelled", async () => {
    const { id, result } = await start("pizza");
    await cluster.client.run(id).cancel({ by: "customer" });
    expect(await result()).toBe('pizza cancelled: {"by":"customer"}');
  });

  test("fails when it is cancelled and has nothing to say to it", async () => {
    const door = machine<null, null, string>(
      "door",
      { version: 1 },
      {
        start: () => goto("closed", null),
        states: { closed: wait({ select: () => ({ open: recv("open") }), on: { open: () => end("open") } }) },
      },
    );
    cluster.worker({ workflows: [door] });
    const started = await cluster.client.start(door, null);
    await cluster.client.run(started.id).cancel("locked");
    await expect(started.result()).rejects.toMatchObject({ code: "cancelled", message: "locked" });
  });

  test("hears of its cancellation also if a step fails because of it", async () => {
    let begun = false;
    const mail = machine<null, string, string>(
      "mail",
      { version: 1 },
      {
        start: () => goto("sending", "draft"),
        states: {
          sending: act({
            step: (_, { signal }) => {
              begun = true;
              return new Promise((_, reject) => signal.addEventListener("abort", () => reject(new Error("hung up"))));
            },
            done: () => end("sent"),
            failed: () => end("failed"),
          }),
          filing: act({ step: () => Promise.reject(new Failure("disk full")), done: end, failed: (data) => end(data) }),
        },
        cancelled: (data) => goto("filing", `${data}, not sent`),
      },
    );
    cluster.worker({ workflows: [mail], newsAfter: 0 });
    const started = await cluster.client.start(mail, null);
    await until(() => begun);
    await cluster.client.run(started.id).cancel();
    expect(await started.result()).toBe("draft, not sent");
  });

  test("ends as it wants to if its last step is done in spite of the cancellation", async () => {
    let begun = false;
    const shop = machine<null, null, string>(
      "shop",
      { version: 1 },
      {
        start: () => goto("charging", null),
        states: {
          charging: act({
            step: (_, { signal }) =>
              new Promise<string>((resolve) => {
                begun = true;
                signal.addEventListener("abort", () => resolve("charged"));
              }),
            done: (_, text) => end(text),
          }),
        },
        cancelled: () => end("cancelled"),
      },
    );
    cluster.worker({ workflows: [shop], newsAfter: 0 });
    const started = await cluster.client.start(shop, null);
    await until(() => begun);
    await cluster.client.run(started.id).cancel();
    expect(await started.result()).toBe("charged");
  });

  test("shows its state, unless it has a variable of that name", async () => {
    const lamp = machine<string | null, null, string>(
      "lamp",
      { version: 1 },
      {
        start: (shown, { vars }) => {
          if (shown !== null) vars["state"] = shown;
          return goto("off", null);
        },
        states: {
          off: wait({ select: () => ({ later: after("1h") }), on: { later: () => goto("on", null) } }),
          on: wait({
            select: () => ({ later: after("1h") }),
            on: { later: (_data, _event, { vars }) => end(JSON.stringify(vars)) },
          }),
        },
      },
    );
    cluster.worker({ workflows: [lamp], cached: 0 });
    const [own, other] = [await cluster.client.start(lamp, null), await cluster.client.start(lamp, "mine")];
    const shown = async () => [await cluster.client.run(own.id).vars(), await cluster.client.run(other.id).vars()];
    await cluster.untilQuiescent();
    expect(await shown()).toEqual([{ state: "off" }, { state: "mine" }]);
    await cluster.advance("1h");
    expect(await shown()).toEqual([{ state: "on" }, { state: "mine" }]);
    await cluster.advance("1h");
    expect(await own.result()).toBe("{}");
    expect(await shown()).toEqual([{}, { state: "mine" }]);
  });
});
