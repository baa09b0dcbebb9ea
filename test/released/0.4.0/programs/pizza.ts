/**
 * A pizza order. The guest can change or cancel it until the cook accepts it, and the cook has ten minutes for that.
 */
import { durationMs } from "slct/client";
import { channel, Failure, typed, workflow, type Client } from "slct/sdk";

export interface PizzaOrder {
  readonly id: string;
  readonly pizza: string;
  /** How long the kitchen has to accept the order. */
  readonly approveWithin: string;
  /** How long the pizza is in the oven. */
  readonly bake: string;
}

export const changes = (id: string) => channel<{ pizza: string } | { cancel: true }>(`pizza-${id}-changes`);

export const pizza = workflow(
  "pizza",
  { version: 1, vars: typed<{ approve: string; order: string }>() },
  async (p, { id, pizza, approveWithin, bake }: PizzaOrder) => {
    const approval = p.promise<{ cook: string }>();
    p.vars.approve = approval.id;
    const late = p.now() + durationMs(approveWithin);
    const ordered = await p.loop({ pizza }, async (order, p) => {
      p.vars.order = order.pizza;
      const r = await p.select({ approval, change: p.recv(changes(id)), late: p.at(late) });
      switch (r.tag) {
        case "approval":
          if (!r.ok) throw r.error;
          return p.done({ ...order, cook: r.value.cook });
        case "change":
          if (!r.ok || "cancel" in r.value)
            throw new Failure("the guest does not want it", { code: "cancelled_by_guest" });
          return { pizza: r.value.pizza };
        case "late":
          throw new Failure("the kitchen did not answer", { code: "no_answer" });
      }
    });
    const paid = await p.step("charge", ({ idempotencyKey }) => idempotencyKey.length > 0);
    await p.sleep(bake);
    return `${ordered.pizza} by ${ordered.cook}${paid ? ", paid" : ""}`;
  },
);

export const workflows = [pizza];

export async function* demo(client: Client): AsyncGenerator<string> {
  const order = async (approveWithin: string) => {
    const id = crypto.randomUUID().slice(0, 8);
    return { id, run: await client.start(pizza, { id, pizza: "funghi", approveWithin, bake: "1s" }, { id }) };
  };
  const kept = await order("10m");
  await client.send(changes(kept.id), { pizza: "margherita" }, { wait: "10s" });
  const { approve } = await kept.run.vars({ until: "approve" });
  await client.resolve(approve, { cook: "carla" });
  yield await kept.run.result();

  const codeOf = ({ code }: Failure) => code;
  const dropped = await order("10m");
  await client.send(changes(dropped.id), { cancel: true }, { wait: "10s" });
  yield await dropped.run.result().then(null, codeOf);
  const late = await order("1s");
  yield await late.run.result().then(null, codeOf);
}
