/**
 * The export of runs, on a cluster in memory whose days pass at once. test/e2e/archive/ has the command.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { openObjectStore } from "../../cluster/object-store/open.ts";
import { StoreError } from "../../cluster/object-store/store.ts";
import type { Reference } from "../../protocol/large-values.ts";
import { Transport } from "../../sdk/client/http/transport.ts";
import { encrypted, Failure, workflow } from "../../sdk/sdk.ts";
import { exportRuns, type Export } from "../../src/cli/archive/export.ts";
import { hourMs, hourOf } from "../../src/cli/archive/files.ts";
import type { Source } from "../../src/cli/archive/source.ts";
import { exitCodeOf, exits, messageOf } from "../../src/cli/errors.ts";
import { createTestCluster, type TestClusterOptions } from "../../src/testing/testing.ts";
import { linesIn } from "../e2e/archive/lines.ts";
import { bytesOf, keysIn } from "../cluster/object-store/contract.ts";

const dayMs = 24 * hourMs;
const echo = workflow("echo", { version: 1 }, (p, input: unknown) => p.step("copy", () => input));

function stage(options: TestClusterOptions = {}) {
  const cluster = createTestCluster(options);
  const { client } = cluster;
  const dir = mkdtempSync(join(tmpdir(), "slct-archive-"));
  const store = openObjectStore(`file:${dir}`, {});
  onTestFinished(() => cluster.close().then(() => rmSync(dir, { recursive: true })));
  cluster.worker({ workflows: [echo] });
  const warnings: string[] = [];
  const warn = (message: string) => void warnings.push(message);
  const transport = new Transport({ endpoints: "http://memory", fetch: cluster.fetch });
  const usual = {
    client,
    transport,
    calls: {},
    prefix: "",
    allowsEncoded: false,
    timelineCharactersMax: Infinity,
    acceptsGap: false,
    warn,
    onLoss: warn,
  };
  const begin = (job: Partial<Export> = {}, source: Partial<Source> = {}) =>
    exportRuns({
      source: { ...usual, ...source },
      ...{ store, namespace: "", untilMs: Infinity, retentionMs: 7 * dayMs },
      ...{ fileRunsMax: Infinity, fileBytesMax: Infinity, clock: () => cluster.time.now() },
      ...{ signal: new AbortController().signal, ...job },
    });
  return {
    ...{ cluster, client, store, warnings, begin },
    /** @returns the files that it has written */
    run: async (...settings: Parameters<typeof begin>) => {
      const files: string[] = [];
      for await (const { File, Runs } of begin(...settings))
        files.push(`${File.replace(/^runs\/day=\d+-/, "")} ${Runs}`);
      return files;
    },
    finish: async (...ids: readonly string[]) => {
      for (const id of ids) await cluster.complete((await client.start(echo, id, { id })).result());
    },
    /** Moves to this time after the next midnight. */
    goTo: (ms: number) => cluster.advance(dayMs - (cluster.time.now() % dayMs) + ms),
    ids: async () => (await linesIn(store)).map(({ ID }) => ID.replace("echo/", "")),
  };
}

/** The exit code and the text that the command would have. */
const failureOf = (work: Promise<unknown>) =>
  work.catch((error: unknown) => `${exitCodeOf(error)} ${messageOf(error)}`);

describe("files", () => {
  test("each finished hour gets a file, and the current hour waits", async () => {
    const { cluster, client, run, finish, goTo, ids } = stage();
    await goTo(dayMs - 1);
    const [today, tomorrow] = [0, 1].map((ms) => new Date(cluster.time.now() + ms).toISOString().slice(5, 10));
    await finish("a", "b");
    await client.start("open", null);
    await cluster.advance(1);
    await finish("c");
    await cluster.advance("3h");
    await finish("d");
    const untilMs = hourOf(cluster.time.now());
    expect(await run({ untilMs })).toEqual([`${today}/23.jsonl.gz 2`, `${tomorrow}/00.jsonl.gz 1`]);
    expect(await run({ untilMs })).toEqual([]);
    expect(await run()).toEqual([`${tomorrow}/03.jsonl.gz 1`]);
    expect(await run({ untilMs })).toEqual([]);
    await finish("e");
    await cluster.advance("1h");
    expect(await run({ untilMs: untilMs + hourMs })).toEqual([`${tomorrow}/03_00002.jsonl.gz 1`]);
    expect(await ids()).toEqual(["a", "b", "c", "d", "e"]);
  });

  test("runs that end in the millisecond of an export are exported once, whatever the clock of the export says", async () => {
    const { run, finish, ids } = stage();
    for (const id of ["m", "z", "a"]) {
      await finish(id);
      await run({ clock: () => Date.UTC(2200, 0) });
    }
    expect(await ids()).toEqual(["m", "z", "a"]);
  });

  test("a large hour is split by runs and by bytes", async () => {
    const { run, finish } = stage();
    const sizes = (files: string[]) => files.map((file) => file.split(" ")[1]).join();
    await finish("a", "b", "c", "d", "e");
    expect(sizes(await run({ fileRunsMax: 2 }))).toBe("2,2,1");
    await finish("f", "g");
    expect(sizes(await run({ fileBytesMax: 1 }))).toBe("1,1");
  });

  test.for([1, 2, 3, 4, 5, 6, 7, 8, 9, 14])(
    "an export that stops after write %i continues without a loss or a repetition",
    async (last) => {
      const { store, run, finish, ids } = stage();
      await finish("a", "b", "c", "d", "e");
      const stop = new AbortController();
      let writes = 0;
      const put: typeof store.put = async (...call) => {
        await store.put(...call);
        if (++writes === last) stop.abort();
      };
      await failureOf(run({ store: { ...store, put }, fileRunsMax: 2, signal: stop.signal }));
      expect(writes).toBe(last);
      await finish("f");
      await run({ fileRunsMax: 3 });
      expect(await ids()).toEqual(["a", "b", "c", "d", "e", "f"]);
      expect(await keysIn(store, "claims/")).toEqual([]);
    },
  );

  test.for([1, 2, 3, 4, 5, 6, 7, 8, 9])(
    "an export whose write %i arrives after another export loses no run",
    async (late) => {
      const { store, run, finish, ids } = stage();
      await finish("a", "b", "c", "d", "e");
      let writes = 0;
      const put: typeof store.put = async (...call) => {
        if (++writes === late) await run({ fileRunsMax: 3 });
        await store.put(...call);
      };
      await failureOf(run({ store: { ...store, put }, fileRunsMax: 2 }));
      await finish("f");
      await run();
      expect([await ids(), await keysIn(store, "claims/")]).toEqual([["a", "b", "c", "d", "e", "f"], []]);
    },
  );

  test("a folder that loses its archive, before or during an export, gets no second one", async () => {
    const { store, begin, run, finish } = stage();
    await finish("a", "b");
    const slow = begin({ fileRunsMax: 1 });
    await slow.next();
    for (const key of await keysIn(store, "")) await store.delete(key);
    const refusal = /^74 .* no longer has the archive[^]*--new-archive/;
    expect(await failureOf(slow.next())).toMatch(refusal);
    expect(await failureOf(run({ folder: { hasArchive: true, remember() {} } }))).toMatch(refusal);
    expect(await keysIn(store, "")).toEqual([]);
  });

  test("old files may be deleted, and so may export.json", async () => {
    const { store, run, finish, ids } = stage();
    await finish("a", "b");
    await run({ fileRunsMax: 1 });
    await store.delete("export.json");
    expect(await run()).toEqual([]);
    for (const key of await keysIn(store, "runs/")) await store.delete(key);
    await finish("c");
    await run();
    expect(await ids()).toEqual(["c"]);
  });

  test("a second export, another scope, a newer format and damage stop an export", async () => {
    const { store, begin, run, finish, ids } = stage();
    await finish("a", "b", "c");
    const slow = begin({ fileRunsMax: 1 });
    await slow.next();
    await run();
    expect(await failureOf(slow.next())).toMatch(`${exits.conflict} slct: another export has written`);
    expect(await ids()).toEqual(["a", "b", "c"]);
    expect(await failureOf(run({ namespace: "shop" }))).toMatch(
      /^64 .* of all runs, not of the runs of --namespace shop/,
    );
    await run({ clusterId: "prod" });
    expect(await failureOf(run({ clusterId: "staging" }))).toMatch(/^64 .* of the cluster prod, not of staging/);
    await store.put("runs/day=2999-01-01/00.jsonl.gz", bytesOf("no gzip"));
    expect(await failureOf(run())).toMatch(/^65 slct: runs\/day=2999-01-01\/00.jsonl.gz in .* is damaged/);
    await store.put("export.json", bytesOf('{"Format":2}'));
    expect(await failureOf(run())).toMatch(/^65 .* has the format 2/);
    await store.put("export.json", bytesOf("{"));
    expect(await failureOf(run())).toMatch(/^65 slct: export.json in .* is damaged/);
  });
});

describe("lines", () => {
  test("values stay as they are", async () => {
    const { cluster, client, store, run } = stage();
    const numbers = "[9007199254740991,-9007199254740991,0.30000000000000004,5e-324]";
    const text = `{"__proto__":{"ID":"x"},"isLosslessNumber":true,"n":${numbers},"s":"\\n\\u0000\u2028😀\\\\ud800${"x".repeat(5000)}"}`;
    await cluster.complete((await client.start(echo, JSON.parse(text), { id: "a" })).result());
    await cluster.complete((await client.start(echo, "😀".slice(0, 1), { id: "b" })).result());
    await run();
    const [whole, half] = await linesIn(store);
    expect(whole).toMatchObject({
      Format: 1,
      Status: "completed",
      Complete: true,
      Records: [{}, { Name: "copy" }, { Kind: "end" }],
    });
    for (const value of [whole?.Input, whole?.Output, whole?.Records[1]?.Output])
      expect(JSON.stringify(value)).toBe(text);
    expect(whole).not.toHaveProperty("Exact");
    expect(half?.Output).toBe("\ufffd");
    expect(JSON.parse(half?.Exact ?? "")).toMatchObject({ ID: "echo/b", Output: "\ud83d" });
  });

  test("a timeline has all its pages, up to a limit", async () => {
    const { cluster, client, store, run, warnings } = stage();
    const long = workflow("long", { version: 1 }, async (p) => {
      for (let n = 0; n < 12; n++) await p.step(`step ${n}`, () => "x".repeat(200_000));
    });
    cluster.worker({ workflows: [long] });
    for (const timelineCharactersMax of [Infinity, 1]) {
      await cluster.complete((await client.start(long, null)).result());
      await run({}, { timelineCharactersMax });
    }
    const [whole, cut] = await linesIn(store);
    expect([whole?.Complete, whole?.Records.length, cut?.Complete]).toEqual([true, 14, false]);
    expect(warnings).toEqual([expect.stringContaining(`its first ${cut?.Records.length} records`)]);
  });

  test("a run that is retried or deleted while it is read gets no line, and a retried run appears again", async () => {
    const { cluster, client, store, run, warnings } = stage();
    const flaky = workflow("flaky", { version: 1 }, async (p) => {
      await p.step("try", () => Promise.reject(new Failure("no")));
    });
    cluster.worker({ workflows: [flaky], logger: { debug() {}, info() {}, warn() {}, error() {} } });
    for (const id of ["deleted", "early", "late"]) await client.start(flaky, null, { id });
    await cluster.advance("1s");
    const meanwhile = new Map<string, () => Promise<unknown>>([
      ["deleted", () => client.deleteState("flaky/deleted", { force: true })],
      ["early", () => client.run("flaky/early").retry()],
    ]);
    const getTimeline: typeof client.getTimeline = async (id, options) => {
      await meanwhile.get((id as string).replace("flaky/", ""))?.();
      return client.getTimeline(id, options);
    };
    await run({}, { client: { ...client, getTimeline } });
    expect(warnings).toEqual(["flaky/deleted was deleted before it could be read"]);
    await client.run("flaky/late").retry();
    await cluster.advance("1s");
    await run();
    expect((await linesIn(store)).map(({ ID }) => ID)).toEqual(["flaky/late", "flaky/early", "flaky/late"]);
  });

  test("an encoded run needs its codec, or the wish to do without its values", async () => {
    const { cluster, store, run } = stage();
    const codec = encrypted(new Uint8Array(32));
    const client = cluster.newClient({ codec });
    const secret = workflow("secret", { version: 1 }, (p) => p.step("read", () => "plain"));
    cluster.worker({ workflows: [secret], codec });
    await cluster.complete((await client.start(secret, null, { id: "a" })).result());
    const refusal = /^65 slct: secret\/a cannot be decoded[^]*--codec FILE/;
    expect(await failureOf(run())).toMatch(refusal);
    const wrong = cluster.newClient({ codec: encrypted(new Uint8Array(32).fill(1)) });
    expect(await failureOf(run({}, { client: wrong }))).toMatch(refusal);
    await run({}, { client });
    await cluster.complete((await client.start(secret, null, { id: "b" })).result());
    await run({}, { allowsEncoded: true });
    expect(await linesIn(store)).toMatchObject([
      { Output: "plain", Records: [{}, { Output: "plain" }, {}] },
      { Status: "completed", Codec: codec.name, Records: [], Missing: ["steps"] },
    ]);
  });

  test("an encoded run stays encoded, and its codec opens the whole line", async () => {
    const { cluster, store, run, finish } = stage();
    const codec = encrypted(new Uint8Array(32));
    const client = cluster.newClient({ codec });
    const secret = workflow("secret", { version: 1 }, (p, pin: string) => p.step("read", () => pin));
    cluster.worker({ workflows: [secret], codec });
    await cluster.complete((await client.start(secret, "hunter2", { id: "a" })).result());
    await cluster.advance(1);
    await finish("open");
    await run({}, { sealing: { client, codecs: [codec] } });
    const lines = await linesIn(store);
    expect(JSON.stringify(lines)).not.toContain("hunter2");
    expect(lines).toMatchObject([{ Status: "completed", Codec: codec.name }, { Output: "open" }]);
    const { bytes } = (lines[0] as unknown as { Encoded: { bytes: string } }).Encoded;
    const whole: unknown = JSON.parse(await codec.decode(Buffer.from(bytes, "base64")));
    expect(whole).toMatchObject({ Input: "hunter2", Records: [{}, { Output: "hunter2" }, {}] });
  });

  test("a damaged run is named, and stops no export", async () => {
    const { cluster, client, store, run, finish, warnings } = stage();
    const codec = encrypted(new Uint8Array(32));
    const reader = cluster.newClient({ codec });
    await client.putState("forged/1", { Data: { codec: codec.name, bytes: "AAAA" } });
    await cluster.advance(1);
    await finish("a", "odd");
    const open = workflow("open", { version: 1 }, (p) => p.sleep("400d"));
    cluster.worker({ workflows: [open], codec });
    await reader.start(open, null);
    await cluster.untilQuiescent();
    const getTimeline: typeof client.getTimeline = (id, options) =>
      id === "echo/odd" ? Promise.reject(new TypeError("an entry is null")) : reader.getTimeline(id, options);
    await run({}, { client: { ...reader, getTimeline } });
    expect((await linesIn(store)).map(({ ID, Complete }) => [ID, Complete])).toEqual([
      ["forged/1", false],
      ["echo/a", true],
      ["echo/odd", false],
    ]);
    expect(warnings.map((text) => text.split(" cannot be read")[0]).sort()).toEqual(["echo/odd", "forged/1"]);
  });

  test("only references count, and one without a store stops no export", async () => {
    const { client, cluster, run, ids, warnings } = stage();
    const key = `slctv1~staging~~1~${"0".repeat(24)}~${"0".repeat(64)}`;
    const reference = { $slct: key, bytes: 1 };
    for (const [id, Input] of Object.entries({ text: JSON.stringify(reference), reference })) {
      const body = JSON.stringify({ Input });
      const headers = { "content-type": "application/json" };
      await cluster.fetch(`http://memory/run/ticket%2F${id}`, { method: "PUT", headers, body });
      await client.run(`ticket/${id}`).terminate();
    }
    await run();
    expect(await ids()).toHaveLength(2);
    expect(warnings).toEqual([expect.stringMatching(/lacks a large value of ticket\/reference: .* no store/)]);
  });

  test("a token for one namespace is enough", async () => {
    const { run, finish, ids } = stage({ namespace: "shop" });
    for (const id of ["a", "b"]) await finish(id).then(() => run());
    expect(await ids()).toEqual(["a", "b"]);
  });
});

describe("gaps", () => {
  test("an export that comes after retention fails until the gap is accepted", async () => {
    const { cluster, run, finish, ids, warnings } = stage();
    await finish("a");
    await run();
    const since = new Date(cluster.time.now()).toISOString();
    await finish("lost");
    await cluster.advance("8d");
    const gap = new RegExp(`^65 slct: runs that ended after ${since} may have been deleted[^]*--accept-gap`);
    expect(await failureOf(run())).toMatch(gap);
    await finish("b");
    expect(await failureOf(run())).toMatch(gap);
    await run({}, { acceptsGap: true });
    await finish("c");
    await run();
    expect(await ids()).toEqual(["a", "b", "c"]);
    expect(warnings).toHaveLength(1);
  });

  test("a run that retention spares for its debt hides no gap", async () => {
    const { cluster, client, run, finish } = stage();
    const owing = workflow("owing", { version: 1 }, (p) => {
      p.defer(() => Promise.reject(new Failure("no refund")));
      throw new Failure("no stock");
    });
    cluster.worker({ workflows: [owing], warn: () => undefined });
    await client.start(owing, null, { id: "1" });
    await cluster.advance("2h");
    await run();
    await finish("lost");
    await cluster.advance("8d");
    expect((await client.run("owing/1").get()).Problem?.Code).toBe("owed");
    expect(await failureOf(run())).toMatch(/^65 slct: runs that ended after/);
  });

  test("a failed child that stays for its parent hides no gap", async () => {
    const { cluster, client, run, finish } = stage();
    const child = workflow("child", { version: 1 }, () => Promise.reject(new Failure("no stock")));
    const parent = workflow("parent", { version: 1 }, async (p) => {
      p.spawn(child, null, { id: "1" });
      await p.sleep("30d");
    });
    cluster.worker({ workflows: [parent, child], warn: () => undefined });
    await client.start(parent, null);
    await cluster.advance("2h");
    await run();
    await finish("lost");
    await cluster.advance("8d");
    expect((await client.run("child/1").get()).Status).toBe("failed");
    expect(await failureOf(run())).toMatch(/^65 slct: runs that ended after/);
  });

  test("a cluster that is idle for weeks has no gap", async () => {
    const { cluster, run, finish, ids } = stage();
    await finish("a");
    for (let day = 0; day < 20; day++) await run().then(() => cluster.advance("1d"));
    await finish("b");
    await run();
    expect(await ids()).toEqual(["a", "b"]);
  });

  test("an older run proves that nothing is lost, whatever --retention says", async () => {
    const { cluster, run, finish } = stage();
    await finish("a");
    await run();
    await cluster.advance("6d");
    await finish("b");
    expect(await run({ retentionMs: hourMs })).toHaveLength(1);
  });

  test("a retention time that is shorter than the export believes is noticed", async () => {
    const { cluster, run, finish } = stage();
    const believed = { retentionMs: 30 * dayMs };
    await finish("a");
    await run(believed);
    await cluster.advance("8d");
    expect(await failureOf(run(believed))).toMatch(/^65 [^]*echo\/a and all runs before it are deleted[^]*--retention/);
    await run(believed, { acceptsGap: true });
    expect(await run(believed)).toEqual([]);
  });

  test("a retention time that was shorter in between is noticed, even after an empty export", async () => {
    const { cluster, run } = stage();
    const shortened = { formerRetentionMs: hourMs };
    await run();
    await cluster.advance("1d");
    expect(await failureOf(run(shortened))).toMatch(/^65 [^]*The retention time was once 60 min/);
    await run(shortened, { acceptsGap: true });
    await cluster.advance("1d");
    expect(await run(shortened)).toEqual([]);
  });

  test("retention that overtakes an export stops it", async () => {
    const { cluster, begin, run, finish, ids } = stage();
    await run();
    await finish("a", "b");
    const slow = begin({ fileRunsMax: 1 });
    await slow.next();
    await cluster.advance("8d");
    expect(await failureOf(slow.next())).toMatch(/^65 .* may have been deleted/);
    expect(await ids()).toEqual(["a"]);
  });
});

test("large values are copied before the file that names them, and a lost one stops no export", async () => {
  const { cluster, client, store, warnings, begin, run } = stage({ largeValues: true });
  const large = "x".repeat(300_000);
  await cluster.complete((await client.start(echo, large, { id: "large" })).result());
  const lost = `slctv1~test~~1~${"0".repeat(24)}~${"0".repeat(64)}`;
  const body = JSON.stringify({ Input: { $slct: lost, bytes: 1 } });
  const headers = { "content-type": "application/json" };
  await cluster.advance(1);
  await cluster.fetch("http://memory/run/idle%2Flost", { method: "PUT", headers, body });
  await client.run("idle/lost").terminate();
  const full = { ...store, putStream: () => Promise.reject(new StoreError("full", "The disk is full.")) };
  expect(await failureOf(begin({ store: full }).next())).toBe(`${exits.io} slct: The disk is full.\n`);
  expect(await keysIn(store, "runs/")).toEqual([]);
  let uploads = 0;
  const putStream: typeof store.putStream = (...call) =>
    ++uploads === 1 ? Promise.reject(new StoreError("unreachable", "Slow down.")) : store.putStream(...call);
  await run({ store: { ...store, putStream } });
  const [line] = await linesIn(store);
  const { $slct: key } = line?.Input as Reference;
  expect(Buffer.from((await store.get(`values/${key}`)) ?? []).toString()).toBe(JSON.stringify(large));
  expect(warnings).toEqual([expect.stringContaining("the archive lacks a large value of idle/lost")]);
});

test("an export does not read the values of its archive, which may be in cold storage", async () => {
  const { cluster, client, store, run, ids } = stage({ largeValues: true });
  await cluster.complete((await client.start(echo, "x".repeat(300_000), { id: "first" })).result());
  await run();
  const body = JSON.stringify({ Input: (await linesIn(store))[0]?.Input });
  await cluster.advance(1);
  await cluster.fetch("http://memory/run/idle%2Fagain", {
    method: "PUT",
    headers: { "content-type": "application/json" },
    body,
  });
  await client.run("idle/again").terminate();
  await run({ store: { ...store, getStream: () => Promise.reject(new StoreError("refused", "Cold storage.")) } });
  expect(await ids()).toEqual(["first", "idle/again"]);
});
