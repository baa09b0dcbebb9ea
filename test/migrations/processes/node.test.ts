/** Opens the single node of each release with today's build: a data directory after a crash, and a backup. */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { gunzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { mainFile } from "../../../src/cli/local/node-process.ts";
import { projectDir } from "../../../src/cli/local/project.ts";
import { ProcessCluster } from "../../e2e/harness.ts";
import { channelOf, closed, farAhead, held, limited, pathOf, states, stock } from "../contents/states.ts";
import { needs } from "../../needs.ts";
import { openedAt, setClock } from "../contents/clock.ts";
import { fixtureOf, has, moveToFreePorts, releases, unpack } from "../fixtures.ts";

interface State {
  readonly ID: string;
  readonly Data: unknown;
  readonly Selects: readonly { readonly ID: string; readonly Cases: readonly { readonly At?: number }[] }[];
  readonly Lock?: string;
}

setClock(openedAt);

async function unpackNode(release: string, root: string): Promise<void> {
  await unpack(release, "node.tar.gz", root);
  await moveToFreePorts(root);
}

async function restore(release: string, root: string): Promise<void> {
  const file = `${root}.backup`;
  writeFileSync(file, gunzipSync(readFileSync(fixtureOf(release, "backup.gz"))));
  const flags = ["--from", file, "--data", root, "--nodes", "1", "--port", String(await freeRun(1))];
  await promisify(execFile)(process.execPath, [join(projectDir, "scripts/restore.ts"), ...flags]);
  rmSync(file);
}

async function expectLimits(cluster: ProcessCluster): Promise<void> {
  const statusOf = async (name: string) => (await cluster.call<{ Status: string }>(pathOf(limited + name))).body.Status;
  const statuses = () => Promise.all(["first", "second", "late", "paused"].map(statusOf));
  const force = (name: string, body = {}) =>
    cluster.call(pathOf(limited + name), { method: "PATCH", body: { Force: true, ...body } });
  expect(await statuses()).toEqual(["waiting", "waiting", "waiting", "paused"]);
  await force("holder", { Free: ["go"] });
  expect(await statuses()).toEqual(["pending", "waiting", "waiting", "pending"]);
  await force("first");
  await force("rate", { Limit: { Count: 4, Period: "10000d" } });
  expect(await statuses()).toEqual(["done", "pending", "pending", "pending"]);
}

const cases = releases.flatMap((version) => [
  { version, kind: "data directory", open: unpackNode },
  { version, kind: "backup", open: restore },
]);

describe.runIf(needs("tar")).each(cases)("a $kind of $version", ({ version, open }) => {
  let cluster: ProcessCluster;
  beforeAll(async () => {
    const root = mkdtempSync(join(tmpdir(), "slct-released-"));
    await open(version, root);
    cluster = ProcessCluster.over(root, 0, 1);
    await cluster.startBuild("n1", mainFile);
    if (open === restore) await createClient({ endpoints: cluster.member("n1").api }).release("");
  });
  afterAll(() => cluster.close());

  const stateOf = async (name: string): Promise<State> => (await cluster.call<State>(pathOf(name))).body;
  const send = (chan: string, Data: unknown, headers = {}) =>
    cluster.call(`${channelOf(chan)}/send`, { method: "POST", body: { Data }, headers });
  const receive = async (chan: string): Promise<unknown> =>
    (await cluster.call<{ Data?: unknown }>(`${channelOf(chan)}/recv`, { method: "POST" })).body.Data;

  test("has every state, complete and waiting", async () => {
    // The second list comes from the search index, which 0.1.0 did not have.
    for (const order of ["id", "oldest"]) {
      const { body } = await cluster.call<{ States: State[] }>(`/state?limit=1000&order=${order}`);
      const ids = body.States.map(({ ID }) => ID).filter((id) => !id.startsWith(limited));
      expect(ids.sort()).toEqual([...states.map(({ name }) => name), held].sort());
    }
    for (const { name, data } of states) {
      const state = await stateOf(name);
      expect(state).toMatchObject({ ID: name, Status: "waiting", Data: data, Results: [] });
      expect(state.Selects.map(({ ID }) => ID)).toEqual(["answer", "late"]);
      expect(state.Selects[1]?.Cases[0]?.At).toBe(Date.parse(farAhead));
    }
  });

  test("has the values of channels in their order, and remembers a Request-Id", async () => {
    const repeated = await send(stock.chan, "once", { "request-id": stock.requestId });
    expect(repeated.body).toMatchObject({ Ok: true });
    for (const value of stock.values) expect(await receive(stock.chan)).toEqual(value);
    expect((await cluster.call(channelOf(stock.chan))).body).toMatchObject({ Buffer: 10, Values: 0 });
    expect(await receive(closed.chan)).toBe(closed.value);
  });

  test("has the state that was held, and delivers it when its lock is released or has expired", async () => {
    const { Data: lock } = await stateOf(held);
    await cluster.call(`${pathOf(held)}/lock`, { method: "DELETE", headers: { "slct-lock": String(lock) } });
    const { body } = await cluster.call<State[]>(`/state/poll?prefix=${held}&wait=30`);
    expect(body).toMatchObject([{ ID: held, Data: lock, Results: [{ Select: "1" }] }]);
    const done = { Lock: body[0]?.Lock, Selects: [] };
    expect((await cluster.call(pathOf(held), { method: "PUT", body: done })).body).toMatchObject({ Status: "done" });
  });

  if (has(version, "limits"))
    test("has its places, queues and starts, and what ends with a state", () => expectLimits(cluster));

  test("delivers a value to each state, and its timers still wait", async () => {
    for (const { name, chan } of states) {
      expect((await send(chan, name)).status, name).toBe(200);
      const state = await stateOf(name);
      expect(state).toMatchObject({ Status: "pending", Results: [{ Select: "answer", Data: name }] });
      expect(state.Selects.map(({ ID }) => ID)).toContain("late");
    }
  });
});
