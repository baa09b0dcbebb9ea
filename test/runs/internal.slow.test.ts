/** The runs that the SDK keeps for schedules and limits are hidden from lists, and safe from steering. */
import { beforeEach, expect, test } from "vitest";
import { cancelChannel } from "../../protocol/frozen/names.ts";
import { schedules, scheduler } from "../../sdk/schedules.ts";
import { workflow } from "../../sdk/sdk.ts";
import { cluster, failureOf, listOf, useTestCluster } from "../sdk/cluster-fixture.ts";

useTestCluster();

const sync = workflow("sync", { version: 1, concurrency: 5 }, (p) => p.sleep("90m"));
const plans = () => schedules(cluster.client);
const set = () => cluster.complete(plans().set("s", sync, null, { every: "1h", overlap: "queue" }));
const idsOf = async (filter: object) => (await cluster.client.listRuns(filter)).Runs.map(({ ID }) => ID);
const first = "sync/s-2030-01-01T01:00:00.000Z";
const queued = "slct.schedule.queued/s-2030-01-01T02:00:00.000Z";

beforeEach(async () => {
  cluster.worker({ workflows: [sync, ...scheduler.workflows] });
  await set();
  await cluster.advance("121m");
});

async function expectToGoOn(): Promise<void> {
  await cluster.advance("1h");
  expect(await listOf(plans().list())).toMatchObject([{ next: "2030-01-01T04:00:00.000Z" }]);
}

test("a list has them only if it names their type", async () => {
  expect([await idsOf({}), await idsOf({ prefix: "s" })]).toEqual([[first], [first]]);
  expect(await idsOf({ type: "slct.schedule" })).toEqual(["slct.schedule/s"]);
  expect(await idsOf({ prefix: "slct.schedule.queued/" })).toEqual([queued]);
});

test.each([{}, { prefix: "s" }])("the counts of %o are those of the list", async (filter) => {
  await cluster.client.run(queued).cancel();
  await cluster.advance("1s");
  const { Counts = {} } = await cluster.client.listRuns({ ...filter, counts: true });
  expect(Object.entries(Counts).filter(([, count]) => count !== 0)).toEqual([["waiting", 1]]);
});

test.each(["cancel", "terminate"] as const)("%s by filter spares them", async (action) => {
  expect(await cluster.client.changeRuns(action, { prefix: "s" })).toMatchObject({ Changed: [first], Refused: [] });
  for (const dryRun of [true, false]) {
    const named = await cluster.client.changeRuns(action, { type: "slct.schedule" }, { dryRun });
    expect(named).toMatchObject({ Changed: [], Refused: [{ ID: "slct.schedule/s" }] });
  }
  await expectToGoOn();
});

test("a change by ID is refused with advice", async () => {
  const { client } = cluster;
  const [due = ""] = await idsOf({ type: "slct.schedule.message", status: "waiting" });
  const changes = [
    (id: string) => client.run(id).cancel(),
    (id: string) => client.run(id).cancel(null, { ahead: true }),
    (id: string) => client.run(id).terminate(),
    (id: string) => client.run(id).retry(),
    (id: string) => client.fork(id),
  ];
  for (const change of changes) {
    for (const id of ["slct.schedule/s", due]) expect((await failureOf(change(id))).message).toMatch(/or remove of/);
    expect((await failureOf(change("slct.limit/concurrency/sync"))).message).toMatch(/slct limit set/);
  }
  const restart = client.start("slct.schedule", null, { id: "s", ifEnded: "restart" });
  expect((await failureOf(restart)).code).toBe("bad_request");
  await expectToGoOn();
});

test("a schedule that has ended is not listed, and `set` creates it again", async () => {
  await cluster.client.closeChannel(cancelChannel("slct.schedule/s"), null);
  await cluster.advance("1s");
  expect(await listOf(plans().list())).toEqual([]);
  await set();
  await expectToGoOn();
});

test("a queued run can be cancelled by its ID", async () => {
  expect(await cluster.client.run(queued).cancel()).toBe(true);
  await expectToGoOn();
});
