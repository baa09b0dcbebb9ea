/**
 * What the users of the soak test do.
 */
import { deepStrictEqual as same, ok, rejects } from "node:assert";
import { randomBytes } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";
import { supersedes, type Published } from "slct/client";
import { limits } from "./workflows.ts";
import { finish, patienceMs, type Story, type World } from "./world.ts";

/** Afterwards the world may have another client. */
type Meanwhile = () => Promise<void>;

export const beforeApproval = ["reserve", "pack", "tax"];
const orderSteps = [...beforeApproval, "charge", "ship"];
/** A value of this size goes to the store. */
const largeBytes = 300_000;

export async function startOrder({ client, order, random }: World, amount: number): Promise<string> {
  const { id } = await client.start(order, { run: `order/${amount}`, amount }, { id: `${amount}` });
  // What follows meets the run at any of its steps, or at its wait.
  await pause(random.below(1500));
  return id;
}

export async function approve(world: World, n: number): Promise<void> {
  await world.client.run(`order/${n}`).tell("approve", "finance");
  world.revenue += n;
}

export async function finishOrder(world: World, n: number, steps = orderSteps): Promise<void> {
  same(await finish(world, `order/${n}`, steps), `${2 * n}, approved by finance`);
}

export async function sell(world: World, n: number, meanwhile?: Meanwhile): Promise<void> {
  await startOrder(world, n);
  await meanwhile?.();
  await approve(world, n);
  await finishOrder(world, n);
}

/** Starts a run of the Python workflow, which calls a TypeScript one. */
async function startClaim({ client, expected }: World, n: number): Promise<string> {
  const { id } = await client.start("claim", n, { id: `${n}` });
  for (let page = 0; page < 4; page++) expected.set(`${id}/${page}`, { steps: ["scan"] });
  return id;
}

async function payClaim(world: World, n: number, meanwhile?: Meanwhile): Promise<void> {
  const id = await startClaim(world, n);
  await meanwhile?.();
  const { client, random } = world;
  for (const team of ["sales", "finance"])
    await pause(random.below(1000)).then(() => client.run(id).tell("approve", team));
  same(await finish(world, id, ["file", "pack", "pay", "write"]), `${n}, approved by sales and finance`);
  let letter: Published<string>[] = [];
  for await (const word of client.subscribe<string>(id, "letter"))
    letter = [...letter.filter((earlier) => !supersedes(word, earlier)), word];
  same(letter.map(({ value }) => value).join(" "), "Your claim is paid");
}

async function buySeats(world: World, n: number, meanwhile?: Meanwhile): Promise<void> {
  const { id } = await world.client.start(world.licence, null, { id: `${n}` });
  const add = (seats: number) => world.client.run(world.licence, `${n}`).ask("add", seats, { wait: patienceMs });
  for (const seats of [4, 9]) world.expected.set(`${id}/${seats}`, { steps: ["bill"] });
  same(await add(4), 4);
  await meanwhile?.();
  await rejects(add(limits.seats), { code: "full" });
  same(await add(5), 9);
  await world.client.run(id).tell("stop", null);
  same(await finish(world, id, []), 9);
}

async function scanImage(world: World, n: number, meanwhile?: Meanwhile): Promise<void> {
  const image = new Uint8Array(randomBytes(largeBytes));
  const { id } = await world.client.start(world.scan, image, { id: `${n}` });
  await meanwhile?.();
  await world.client.run(id).tell("go", null);
  const reversed = image.slice().reverse();
  const result = (await finish(world, id, ["store"])) as Uint8Array;
  ok(Buffer.concat([reversed, reversed]).equals(result), "the bytes have changed");
}

const atOnce = (count: number, one: (n: number) => Promise<unknown>) => Promise.all([...Array(count).keys()].map(one));

/** These stories can stop in their middle, for as long as `meanwhile` takes. */
export const interruptible = { order: sell, python: payClaim, requests: buySeats, "large values": scanImage };

export const userStories: Readonly<Record<string, Story>> = {
  ...interruptible,

  async deployment(world, n) {
    const { id } = await world.client.start(world.subscription, null, { id: `${n}` });
    await pause(world.random.below(1500));
    await world.client.run(id).tell("stop", null);
    await finish(world, id, ["subscribe", "welcome", "thank", "unsubscribe"], ["welcome", "thank"]);
  },

  async takes(world, n) {
    const tables = [1, 2, 3, 4, 5];
    const { id } = await world.client.start(world.query, tables, { id: `${n}` });
    for (const table of tables) world.expected.set(`${id}/${table}`, { steps: ["open", "close"] });
    same(await finish(world, id, []), [1, 4, 9, 16, 25]);
  },

  async "request and take in Python"(world, n) {
    const { id } = await world.client.start("audit", null, { id: `${n}` });
    same(await world.client.run(id).ask("amount", n, { wait: patienceMs }), 3 * n);
    await finish(world, id, ["open", "close"]);
  },

  async "cancel in Python"(world, n) {
    const id = await startClaim(world, n);
    await world.client.run(id).vars({ until: (vars) => vars["isScanned"] });
    await world.client.run(id).cancel();
    await rejects(finish(world, id, ["file", "pack", "withdraw"]), { code: "cancelled" });
  },

  concurrency: (world, n) =>
    atOnce(4, async (at) => {
      const tenant = `tenant-${at % 3}`;
      const { id } = await world.client.start(world.report, tenant, { id: `${tenant}/${n}-${at}` });
      await finish(world, id, ["open", "close"]);
    }),

  rate: (world, n) =>
    atOnce(5, async (at) =>
      finish(world, (await world.client.start(world.mail, null, { id: `${n}-${at}` })).id, ["send"]),
    ),

  batch: (world, n) =>
    atOnce(7, async (at) => {
      const row = `row/${n}-${at}`;
      world.expected.set(row, { steps: ["insert"] });
      await pause(world.random.below(2000));
      await world.rows.add(world.client, "table", row);
    }),
};
