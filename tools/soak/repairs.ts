/**
 * What the operator of the soak test does with single runs.
 */
import { deepStrictEqual as same, rejects } from "node:assert";
import { poll } from "../../src/cli/local/cluster-status.ts";
import { approve, beforeApproval, finishOrder, sell, startOrder } from "./stories.ts";
import { strike } from "./work.ts";
import { finish, patienceMs, type Story, type World } from "./world.ts";

/** Lets an order fail at its last step. */
async function failToShip(world: World, n: number): Promise<void> {
  const end = strike(world.dir, { run: `order/${n}`, step: "ship" });
  const id = await startOrder(world, n);
  await approve(world, n);
  await rejects(world.client.run(id).result(), { code: "strike" });
  end();
}

async function cancelBooking({ client, booking }: World, n: number): Promise<string> {
  const { id } = await client.start(booking, null, { id: `${n}` });
  await client.run(id).vars({ until: (vars) => vars["isBooked"] });
  await client.run(id).cancel();
  return id;
}

export const repairStories: Readonly<Record<string, Story>> = {
  async retry(world, n) {
    await failToShip(world, n);
    same(await world.client.run(`order/${n}`).retry(), true);
    await finishOrder(world, n);
  },

  async settle(world, n) {
    await failToShip(world, n);
    await world.client.run(world.order, `${n}`).settle("ship", { value: null });
    await finishOrder(world, n, [...beforeApproval, "charge"]);
  },

  async reset(world, n) {
    const end = strike(world.dir, { run: `letter/${n}`, step: "look up" });
    const run = await world.client.start(world.letter, null, { id: `${n}` });
    for (const address of ["old", "new"]) world.expected.set(`${run.id}/${address}`, { steps: ["post"] });
    same(await run.result(), "old");
    end();
    await run.reset("look up");
    same(await finish(world, run.id, ["draft"]), "new");
  },

  async "try now"(world, n) {
    const end = strike(world.dir, { run: `transfer/${n}`, step: "connect" });
    const run = await world.client.start(world.transfer, null, { id: `${n}` });
    await poll(async () => (await run.get()).Problem, patienceMs);
    end();
    // An attempt whose worker is killed is followed by another hour of backoff.
    await poll(async () => {
      const { Status, Problem } = await run.get();
      if (Problem !== undefined) await run.retry({ now: true });
      return Status === "completed" || undefined;
    }, patienceMs);
    await finish(world, run.id, ["wire"]);
  },

  async "failed compensation"(world, n) {
    const end = strike(world.dir, { run: `booking/${n}`, step: "release" });
    const id = await cancelBooking(world, n);
    await rejects(world.client.run(id).result());
    same((await world.client.run(id).get()).Problem?.Code, "owed");
    end();
    same(await world.client.run(id).retry(), true);
    await rejects(finish(world, id, ["book", "release"]), { code: "cancelled" });
  },

  async fork(world, n) {
    await sell(world, n);
    await world.client.fork(`order/${n}`, { from: "ship", id: `${n}b` });
    same(await finish(world, `order/${n}b`, ["ship"]), `${2 * n}, approved by finance`);
  },

  async terminate(world, n) {
    const id = await startOrder(world, n);
    world.expected.set(id, { steps: beforeApproval, optional: beforeApproval });
    await world.client.run(id).terminate("fraud");
    await rejects(world.client.run(id).result(), { code: "terminated" });
    await rejects(world.client.run(id).tell("approve", "finance"), { code: "ended" });
  },

  async cancel(world, n) {
    const id = await cancelBooking(world, n);
    await rejects(finish(world, id, ["book", "release"]), { code: "cancelled" });
  },
};
