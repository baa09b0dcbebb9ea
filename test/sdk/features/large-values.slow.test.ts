/** Large values and bytes on each way into and out of a run. */
import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { readSummary, startSummary, summarize } from "../../../examples/large-values.ts";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import { activity, batch, debounce, encrypted, implement, object, typed, workflow } from "../../../sdk/sdk.ts";
import type { RunContext, WorkerOptions } from "../../../sdk/sdk.ts";
import { createTestCluster, type TestClusterOptions } from "../../../src/testing/testing.ts";
import { scratch } from "../../deploy/files.ts";
import { failureOf } from "../cluster-fixture.ts";

const mebibyte = 1024 * 1024;
const text = (storedSignal: string, mebibytes = 4.5) => storedSignal.repeat(mebibytes * mebibyte);
const bytes = (fill: number, mebibytes = 4.5) => new Uint8Array(mebibytes * mebibyte).fill(fill);

/** A failed comparison of such values would print megabytes. */
function brief(value: unknown): unknown {
  if (typeof value === "string") return value.length > 100 ? `${value.length} ${value.at(-1)}` : value;
  if (value instanceof Uint8Array) return `${value.length} bytes of ${value.at(-1)}`;
  if (typeof value !== "object" || value === null || value instanceof Date) return value;
  return Array.isArray(value) ? value.map(brief) : Object.entries(value).map(([name, one]) => [name, brief(one)]);
}

function stage(options: TestClusterOptions = {}, coding: Pick<WorkerOptions, "codec"> = {}) {
  const cluster = createTestCluster({ largeValues: true, alwaysReplay: true, namespace: "app", ...options });
  onTestFinished(() => cluster.close());
  const warnings: string[] = [];
  const sent = { largest: 0, uploads: 0 };
  cluster.onRequest = ({ method, path, body = "" }) => {
    sent.largest = Math.max(sent.largest, body.length);
    if (method === "PUT" && path.startsWith("/value/")) sent.uploads++;
    return undefined;
  };
  const deploy = (more: Omit<WorkerOptions, "codec">) =>
    cluster.worker({ warn: (message) => warnings.push(message), ...coding, ...more });
  return { cluster, client: cluster.newClient(coding), deploy, sent, warnings };
}

const echo = workflow("echo", { version: 1 }, (_, value: unknown) => Promise.resolve(value));

test.for([
  ['{"rows": [{"id": -9007199254740993}]}', { rows: [{ id: -9007199254740993n }] }],
  ["[1234567890123456789012345]", [1234567890123456789012345n]],
  ['[9007199254740991, 1e300, "12345678901234567890"]', [9007199254740991, 1e300, "12345678901234567890"]],
] as const)("the upload %s keeps its numbers", async ([numbers, expected]) => {
  const json = `[${numbers}, "${text("x", 0.5)}"]`;
  const { cluster, client, deploy } = stage({ namespace: undefined });
  const put = async (path: string, body: string) => {
    const headers = { "content-type": "application/json" };
    const response = await cluster.fetch(`http://cluster${path}`, { method: "PUT", body, headers });
    return (await response.json()) as { readonly Key?: string };
  };
  deploy({ workflows: [workflow("wait", { version: 1 }, (p, [first]: unknown[]) => p.sleep("1m").then(() => first))] });
  const { Key: $slct } = await put(`/value/${createHash("sha256").update(json).digest("hex")}`, json);
  await put("/run/wait%2F1", JSON.stringify({ Input: { $slct, bytes: json.length } }));
  expect(await cluster.complete(client.run("wait/1").result())).toStrictEqual(expected);
});

describe.each([
  ["without a codec", {}],
  ["with a codec", { codec: encrypted(new Uint8Array(32)) }],
])("%s", (_, coding) => {
  test("an input and a result go to a child and an activity, and each is uploaded once", async () => {
    const { cluster, client, deploy, sent } = stage({}, coding);
    const measure = activity<unknown, unknown>("tools", "measure");
    let steps = 0;
    const report = workflow("report", { version: 1 }, async (p, input: Uint8Array) => {
      const made = await p.step("make", () => (steps++, { at: new Date(5), rows: text("r"), scan: bytes(2, 0.5) }));
      await p.sleep("1m");
      return [brief(input), brief(await p.call(echo, made)), await p.call(measure, made)];
    });
    deploy({ workflows: [report, echo], activities: [implement(measure, (value) => brief(value))] });
    const run = await client.start(report, bytes(1));
    const made = brief({ at: new Date(5), rows: text("r"), scan: bytes(2, 0.5) });
    expect(await cluster.complete(run.result())).toEqual([brief(bytes(1)), made, made]);
    expect([steps, sent.uploads, sent.largest < 10_000]).toEqual([1, 2, true]);
    expect(brief(await client.getValue((await run.get()).Input))).toEqual(brief(bytes(1)));
  });

  test("a signal, a request, its answer, a promise and the first signal of a run are large", async () => {
    const { cluster, client, deploy, sent } = stage({}, coding);
    const requests = { swap: { input: typed<string>(), output: typed<Uint8Array>() } };
    const signals = { note: typed<unknown>() };
    const desk = workflow("desk", { version: 1, signals, requests, vars: typed<{ token: string }>() }, async (p) => {
      const notes = [await p.inbox("note"), await p.inbox("note")];
      const asked = await p.request("swap");
      asked.reply(bytes(3));
      const promise = p.promise();
      p.vars.token = promise.id;
      return brief([notes, asked.value, await promise]);
    });
    deploy({ workflows: [desk] });
    await client.startAndTell(desk, null, "note", text("a"), { id: "1" });
    const run = client.run(desk, "1");
    await client.run(run.id).tell("note", { scan: bytes(4) });
    expect(brief(await cluster.complete(run.ask("swap", text("q"))))).toBe(brief(bytes(3)));
    await client.resolve((await cluster.complete(run.vars({ until: "token" }))).token, text("p"));
    const expected = brief([[text("a"), { scan: bytes(4) }], text("q"), text("p")]);
    expect(await cluster.complete(run.result())).toEqual(expected);
    expect(sent.largest).toBeLessThan(10_000);
  });

  test("an object keeps a large state, and a map has large items and results", async () => {
    const { cluster, client, deploy } = stage({}, coding);
    const handlers = { swap: (o: { state: string }, next: string) => ([o.state, next] = [next, o.state])[1] };
    const box = object("box", { version: 1 }, { initial: () => "", handlers });
    const job = workflow("job", { version: 1 }, async (p) => {
      const swapped = [await p.call(box.of("1").swap, text("a")), await p.call(box.of("1").swap, text("b"))];
      return brief([swapped, await p.map([bytes(1, 2), bytes(2, 2), bytes(3, 2)], (item, p) => p.call(echo, item))]);
    });
    deploy({ workflows: [job, echo, ...box.workflows] });
    const expected = brief([
      ["", text("a")],
      [bytes(1, 2), bytes(2, 2), bytes(3, 2)],
    ]);
    expect(await cluster.complete((await client.start(job)).result())).toEqual(expected);
  });

  test("the state of a loop grows past the size of a commit and shrinks, and a fork continues with it", async () => {
    const { cluster, client, deploy } = stage({}, coding);
    const grow = workflow("grow", { version: 1, signals: { word: typed<string>() } }, (p) =>
      p.loop<string[], unknown>([], async (pages, p) => {
        await p.step("ask", () => undefined);
        const word = await p.inbox("word");
        if (word === "end") return p.done(brief(pages));
        return word === "drop" ? pages.slice(-1) : [...pages, text(word, 1.25)];
      }),
    );
    deploy({ workflows: [grow] });
    const run = await client.start(grow);
    const tell = async (id: string, ...words: string[]) => {
      for (const word of words)
        await client
          .run(id)
          .tell("word", word)
          .then(() => cluster.untilQuiescent());
    };
    await tell(run.id, "a", "b", "c", "d");
    const fork = await client.fork(run, { from: "ask" });
    await tell(run.id, "drop", "e", "end");
    await tell(fork.id, "f", "end");
    const pages = (...words: string[]) => brief(words.map((word) => text(word, 1.25)));
    expect([await run.result(), await client.run(fork.id).result()]).toEqual([
      pages("d", "e"),
      pages("a", "b", "c", "d", "f"),
    ]);
  });

  test("a batch, a debounce and a schedule pass large values on", async () => {
    const { cluster, client, deploy } = stage({}, coding);
    const got: unknown[] = [];
    const note = workflow("note", { version: 1 }, (p, value: unknown) =>
      p.step("note", () => void got.push(brief(value))),
    );
    const [rows, edits] = [
      batch("rows", note, { maxWait: "1s", maxSize: 10 }),
      debounce("edits", note, { quiet: "1m" }),
    ];
    deploy({ workflows: [note, rows, edits, ...scheduler.workflows] });
    await rows.add(client, "1", bytes(1));
    for (const storedSignal of ["a", "b"]) await edits.add(client, "1", text(storedSignal));
    await cluster.complete(schedules(client).set("hourly", note, text("s"), { every: "1h" }));
    await cluster.advance("61m");
    expect(got).toEqual([[bytes(1)], text("b"), text("s")].map(brief));
  });

  test("a retry keeps the large results, and a settlement can give one", async () => {
    const { cluster, client, deploy } = stage({}, coding);
    let made = 0;
    const job = workflow("job", { version: 1 }, async (p, input: string) => {
      const first = await p.step("make", () => (made++, text("m")));
      const second = await p.step("fail", () => Promise.reject(new Error("down")), { retry: { attempts: 1 } });
      return brief([input, first, second]);
    });
    deploy({ workflows: [job] });
    const run = await client.start(job, text("i"));
    await failureOf(cluster.complete(run.result()));
    await run.retry();
    await failureOf(cluster.complete(run.result()));
    await run.settle("fail", { value: bytes(7) });
    expect([await cluster.complete(run.result()), made]).toEqual([brief([text("i"), text("m"), bytes(7)]), 1]);
  });
});

test("the example of the manual", async () => {
  const { cluster, client, deploy } = stage();
  const file = join(scratch(), "scan");
  writeFileSync(file, text("s", 5));
  deploy({ workflows: [summarize] });
  await startSummary(client, file);
  await cluster.untilQuiescent();
  expect(brief(await readSummary(client))).toBe(brief(text("s", 0.5)));
});

test("runs with the same values upload their own, and a run that stays in memory uploads each once", async () => {
  const { cluster, client, deploy, sent } = stage({ alwaysReplay: false });
  const job = workflow("job", { version: 1 }, async (p, input: string) => {
    const made = await p.step("make", () => `${input}!`);
    await p.sleep("1m");
    return made;
  });
  deploy({ workflows: [job] });
  for (const uploads of [2, 4]) {
    await cluster.complete((await client.start(job, text("i", 0.5))).result());
    expect(sent.uploads).toBe(uploads);
  }
});

test("a short list with too many items for a request goes to the store", async () => {
  const { cluster, client, deploy } = stage();
  deploy({ workflows: [echo] });
  expect(await cluster.complete((await client.start(echo, Array(60_000).fill(1))).result())).toHaveLength(60_000);
});

test("a limit takes its key from a large input, also of a start by name", async () => {
  const { cluster, client, deploy } = stage();
  const concurrency = { limit: 1, keyField: "tenant" };
  const job = workflow("job", { version: 1, concurrency }, (p, input: { tenant: string }) => p.recv(input.tenant));
  deploy({ workflows: [job] });
  await cluster.untilQuiescent();
  for (const [id, tenant] of Object.entries(["a", "b", "a"]))
    await client.start("job", { tenant, scan: text("s", 0.5) }, { id });
  await cluster.untilQuiescent();
  expect((await client.listRuns({ type: "job" })).Runs.map(({ Limit }) => Limit?.Key)).toEqual([
    undefined,
    undefined,
    "a",
  ]);
});

test("a run whose input cannot be downloaded waits for the store, and does not fail", async () => {
  const { cluster, client, deploy } = stage();
  const run = await client.start(echo, text("a"));
  cluster.setValueStore("down");
  deploy({ workflows: [echo] });
  await cluster.advance("10m");
  expect((await run.get()).Status).toMatch(/pending|running/);
  cluster.setValueStore("up");
  expect(brief(await cluster.complete(run.result()))).toBe(brief(text("a")));
});

describe("a value that is too large", () => {
  const problemOf = async (options: TestClusterOptions, code: (p: RunContext) => PromiseLike<unknown>) => {
    const { cluster, client, deploy, sent } = stage(options);
    deploy({ workflows: [workflow("job", { version: 1 }, code)] });
    const run = await client.start("job");
    await cluster.untilQuiescent();
    return [(await run.get()).Problem?.Message, sent.uploads];
  };

  test("for the log has a message with its name, its size and the option", async () => {
    const { client } = stage({ largeValues: false });
    await expect(client.start(echo, text("a"), { id: "1" })).rejects.toMatchObject({
      code: "too_large",
      message: expect.stringMatching(/^the input of echo\/1 has 4.5 MiB; .* --values-to URL/) as string,
    });
    expect(
      await problemOf({ largeValues: false }, (p) => p.step("make", () => text("a")).then(() => p.sleep("1h"))),
    ).toEqual([expect.stringMatching(/^The result of step make .* has 4.* --values-to URL/), 0]);
  });

  test("for the store is refused before an upload", async () => {
    const { client, sent } = stage();
    await expect(client.start(echo, text("a", 101), { id: "1" })).rejects.toThrow(
      "the input of echo/1 has 101 MiB; a value has at most 100 MiB",
    );
    expect(sent.uploads).toBe(0);
    expect(await problemOf({}, (p) => p.step("make", () => text("a", 101)).then(() => p.sleep("1h")))).toEqual([
      expect.stringMatching(/^The result of step make .* at most 100 MiB/),
      0,
    ]);
  });
});

test("an object that looks like a reference comes back as it is", async () => {
  const { cluster, client, deploy } = stage();
  deploy({ workflows: [echo] });
  const { Input } = await (await client.start(echo, text("a", 0.5))).get();
  for (const value of [Input, { $slct: "history", chan: "a", last: "b" }, { $slct: "escaped", json: "1" }])
    expect(await cluster.complete((await client.start(echo, value)).result())).toEqual(value);
});
