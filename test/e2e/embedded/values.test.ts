/** The large values of an embedded node: in its folder, through sweeps and restores, and on the way into a cluster. */
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { keysIn, parseKey, type SweepOut } from "../../../protocol/large-values.ts";
import { createClient, type Client, type ClientOptions } from "../../../sdk/client.ts";
import { worker, workflow } from "../../../sdk/sdk.ts";
import { slct } from "../cli/command.ts";
import { waitFor } from "../harness.ts";
import { codec } from "../values/report.ts";
import { embedded, newProject } from "./folders.ts";

const large = (storedSignal: string) => storedSignal.repeat(300_000);
const valuesIn = (dir: string) => keysIn(readdirSync(dir, { recursive: true }).join());

async function sweep(dir: string): Promise<SweepOut> {
  const { out, err } = await slct(dir, ["value", "sweep", "-o", "json"]);
  expect(err).toBe("");
  return JSON.parse(out) as SweepOut;
}

async function inputOf(client: Client, id: string): Promise<boolean> {
  return (await client.getValue((await client.run(id).get()).Input)) === large(id.slice(-1));
}

test("a fork outlives its source and a sweep, and values that nothing names are gone", async () => {
  const { dir } = newProject();
  let steps = 0;
  const essay = workflow("essay", { version: 1 }, async (p, title: string) => {
    const text = await p.step("write", () => (steps++, `${title}!`));
    return p.step("count", () => text.length);
  });
  const { endpoint, token } = await embedded({ dir, valuesKeep: "1s" });
  const forkOf = async (own: Pick<ClientOptions, "namespace" | "codec">) => {
    const options = { endpoints: endpoint, token, ...own };
    const [client, serve] = [createClient(options), () => worker({ workflows: [essay], ...options })];
    const first = serve();
    const [source, other] = [await client.start(essay, large("a")), await client.start(essay, large("b"))];
    await Promise.all([source.result(), other.result()]);
    await first.stop();
    const { id } = await client.fork(source.id, { from: "count" });
    for (const gone of [source, other]) await client.deleteState(gone.id, { force: true });
    return { client, serve, id };
  };
  const forks = [await forkOf({}), await forkOf({ namespace: "sealed", codec })];
  expect(valuesIn(join(dir, "large-values"))).toHaveLength(8);
  await waitFor("the deletion", async () => (await sweep(dir)).Unneeded.Count === 0);
  const namespaces = valuesIn(join(dir, "large-values")).map((key) => parseKey(key)?.namespace);
  expect(namespaces.sort()).toEqual(["", "", "sealed", "sealed"]);
  for (const { client, serve, id } of forks) {
    const second = serve();
    onTestFinished(() => second.stop());
    expect(await client.run(id).result()).toBe(300_001);
  }
  expect(steps).toBe(4);
});

test("a restore of the oldest moment of the backup has its values, after their runs were deleted and swept", async () => {
  const { project, dir } = newProject();
  const url = `file:${project}/bucket`;
  const before = await embedded({ dir, valuesTo: url });
  await before.client.start("job", large("a"), { id: "a" });
  await before.close();
  // The first snapshot, which is the oldest moment, has the run.
  const { client, close } = await embedded({ dir, valuesTo: url, valuesKeep: "1s", backupTo: url });
  await waitFor("the snapshot", async () => ((await client.cluster()).Backup?.Index ?? 0) > 0);
  await client.deleteState("job/a", { force: true });
  expect(await sweep(dir)).toMatchObject({ Unneeded: { Count: 1 }, KeepMs: 8 * 86_400_000 });
  const sweptMs = Date.now();
  await waitFor("the end of valuesKeep", () => Date.now() > sweptMs + 1000);
  expect(await sweep(dir)).toMatchObject({ Unneeded: { Count: 1 }, Deleted: { Count: 0 } });
  await close();

  const [clusterId = ""] = readdirSync(join(project, "bucket"));
  const [oldest = ""] = readdirSync(join(project, "bucket", clusterId, "snapshots"));
  const restored = join(project, "restored");
  const restore = await slct(dir, ["restore", "--from", url, "--index", `${parseInt(oldest)}`, "--embedded", restored]);
  expect(restore.code, restore.err).toBe(0);
  expect(await inputOf((await embedded({ dir: restored, valuesTo: url })).client, "job/a")).toBe(true);
});

test("values in the folder: the backup has them, a store does not hide them, and a cluster needs them", async () => {
  const { project, dir } = newProject();
  const first = await embedded({ dir, backupTo: `file:${project}/backup` });
  await first.client.start("job", large("a"), { id: "a" });
  await first.close();
  const restored = join(project, "restored");
  const restore = await slct(dir, ["restore", "--from", `file:${project}/backup`, "--embedded", restored]);
  expect([restore.code, restore.err]).toEqual([0, expect.stringContaining(`backupTo file:${project}/backup`)]);
  expect(await inputOf((await embedded({ dir: restored, backupTo: "" })).client, "job/a")).toBe(true);

  const init = (...flags: string[]) =>
    slct(dir, ["init", "10.0.0.1", "10.0.0.2", "--from", dir, "--out", join(project, "prod"), ...flags]);
  const refused = await init();
  expect([refused.code, refused.err]).toEqual([64, expect.stringContaining("Add --values-to URL")]);

  const url = `file:${project}/store`;
  const { client, close } = await embedded({ dir, valuesTo: url });
  await client.start("job", large("b"), { id: "b" });
  expect([await inputOf(client, "job/a"), await inputOf(client, "job/b")]).toEqual([true, true]);
  expect([valuesIn(dir).length, valuesIn(join(project, "store")).length]).toEqual([1, 1]);
  await close();
  expect((await init()).out).toContain(`First copy the large values: all that is in ${dir}/large-values to ${url}.`);
  expect(readFileSync(join(project, "prod/n2/slct.env"), "utf8")).toContain(`SLCT_VALUES_TO=${url}\n`);
});

test("the values follow the option valuesTo, also back into the folder", async () => {
  const { dir } = newProject();
  const [first, second] = [`${dir}-first`, `${dir}-second`];
  const start = await embedded({ dir, valuesTo: `file:${first}` });
  await start.client.start("essay", large("a"), { id: "a" });
  await start.close();
  for (const [valuesTo, earlier] of [
    [`file:${second}`, first],
    ["", second],
  ] as const) {
    const { client, close } = await embedded({ dir, valuesTo });
    await waitFor("the copy", async () => {
      const { out } = await slct(dir, ["config", "-o", "json"]);
      return out.includes(`"ValuesTo":"${valuesTo}"`) && out.includes('"EarlierValuesTo":[]');
    });
    rmSync(earlier, { recursive: true });
    expect(await inputOf(client, "essay/a")).toBe(true);
    await close();
  }
});

test("a new folder does not start next to a backup, and the command that it prints restores it", async () => {
  const [{ dir: lost }, { dir }] = [newProject(), newProject()];
  const backupTo = `file:${lost}-backup`;
  const first = await embedded({ dir: lost, backupTo });
  await first.client.start("essay", large("a"), { id: "a" });
  await first.close();
  const refusal = await embedded({ dir, backupTo }).then(() => "", String);
  const [, command = ""] = /npx slct (restore .*)/.exec(refusal) ?? [];
  expect(await slct(lost, command.split(" "))).toMatchObject({ code: 0 });
  expect(await inputOf((await embedded({ dir, backupTo, release: true })).client, "essay/a")).toBe(true);
});
