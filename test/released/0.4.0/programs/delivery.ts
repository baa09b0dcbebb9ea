/**
 * A restaurant accepts a meal, and a courier picks it up and brings it. All of them answer on their phones, when they
 * have time.
 *
 * Each human task is an activity that is completed from outside by its token. While it is open, nothing runs and
 * nothing polls.
 */
import { activity, Failure, implement, typed, workflow, type Client } from "slct/sdk";

interface Meal {
  readonly id: string;
  readonly dish: string;
  readonly total: number;
}

const accept = activity<Meal, { minutes: number }>("restaurant", "accept", { timeout: "10m" });
const pickUp = activity<Meal, { courier: string }>("courier", "pick-up", { timeout: "30m" });
// The phone of a driving courier sends heartbeats. Without them, the activity fails after 10 minutes.
const bring = activity<Meal & { courier: string }, { at: string }>("courier", "bring", {
  heartbeat: "10m",
  timeout: "2h",
});

export const order = workflow(
  "meal",
  { version: 1, signals: { withdraw: typed<null>() }, vars: typed<{ status: string }>() },
  async (p, meal: Meal) => {
    const charge = await p.step("charge", ({ idempotencyKey }) => `${idempotencyKey.slice(0, 8)}: ${meal.total}`);
    p.defer(async () => void (await p.step("refund", () => void refunds.push(meal.id))));
    p.vars.status = "waits for the restaurant";
    const accepted = await p.select({ accepted: p.call(accept, meal), cancelled: p.inbox("withdraw") });
    if (accepted.tag === "cancelled") throw new Failure("cancelled by the guest", { code: "cancelled_by_guest" });
    if (!accepted.ok) throw accepted.error;
    p.vars.status = `in the kitchen for ${accepted.value.minutes} minutes`;
    const { courier } = await p.call(pickUp, meal);
    p.vars.status = `on the way with ${courier}`;
    const { at } = await p.call(bring, { ...meal, courier });
    p.vars.status = "eaten";
    return `${meal.dish} brought by ${courier} at ${at}, paid ${charge.slice(10)}`;
  },
);

/** The tasks that the phones show, with their tokens. */
export const phones = new Map<string, string>();
export const refunds: string[] = [];

export const activities = [
  implement(accept, ({ id }, a) => (phones.set(`accept ${id}`, a.token), a.pending())),
  implement(pickUp, ({ id }, a) => (phones.set(`pick-up ${id}`, a.token), a.pending())),
  implement(bring, ({ id }, a) => (phones.set(`bring ${id}`, a.token), a.pending())),
];
export const workflows = [order];

export async function* demo(client: Client): AsyncGenerator<string> {
  const id = crypto.randomUUID().slice(0, 8);
  const run = await client.start(order, { id, dish: "ramen", total: 17 }, { id });
  const say = async (task: string, value: object) => client.resolve(await token(client, `${task} ${id}`), value);
  await say("accept", { minutes: 20 });
  await say("pick-up", { courier: "carl" });
  const driving = await token(client, `bring ${id}`);
  yield `the courier is heard: ${await client.heartbeat(driving, { lat: 52.5, lon: 13.4 })}`;
  yield (await run.vars({ until: "status" })).status;
  await client.resolve(driving, { at: "noon" });
  yield await run.result();

  const other = await client.start(order, { id: `${id}-2`, dish: "soup", total: 9 }, { id: `${id}-2` });
  await client.reject(await token(client, `accept ${id}-2`), new Failure("sold out", { code: "sold_out" }));
  yield await other.result().then(null, ({ code }: Failure) => `${code}, refunded ${refunds.length}`);
}

/** Waits until a phone shows the task. */
async function token(client: Client, task: string): Promise<string> {
  for (let after = client.index; ; after = client.index) {
    const known = phones.get(task);
    if (known !== undefined) return known;
    await client.listEvents({ after, wait: "1s" });
  }
}
