/** A codec lets no value of a user leave the program in plain text, and the code still gets each one. */
import { describe, expect, test } from "vitest";
import { recv, send, take, type Client } from "../../../sdk/client.ts";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import { activity, batch, encrypted, Failure, flow, flows, flowWorkflows, implement } from "../../../sdk/sdk.ts";
import { object, packed, step, typed, worker, workflow, type Json } from "../../../sdk/sdk.ts";
import { cluster, failureOf, listOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ largeValues: true });

const key = new Uint8Array(32).fill(7);
const codec = encrypted(key);
const secret = "marked-secret";
const dated = { [secret]: new Date(5) };
const large = secret.repeat(25_000);
const headers = { tenant: secret };

const requests = { echo: { input: typed<string>(), output: typed<string>() } };
const listener = workflow("listener", { version: 1, signals: { note: typed<unknown>() }, requests }, async (p) => {
  const { value, headers } = await p.select({ note: p.inbox("note") });
  return { value, headers };
});
const teller = workflow("teller", { version: 1 }, async (p, value: unknown) => {
  const child = p.spawn(listener, null);
  await p.run(child.id).tell("note", value);
  return child.result;
});
const desk = workflow("desk", { version: 1, requests }, async (p) => {
  const first = await p.request("echo");
  first.reply(first.value);
  const second = await p.request("echo");
  second.refuse(second.value);
});
const promising = workflow("promising", { version: 1 }, async (p) => {
  const promise = p.promise();
  await p.send("ids", promise.id);
  return promise.then(null, (error: Failure) => error.message);
});
const relay = workflow("relay", { version: 1 }, async (p) => {
  const value = await p.recv("first");
  await p.send("second", value);
  p.close("third", value);
});
const sleeper = workflow("sleeper", { version: 1 }, (p) => p.sleep("1h"));
const echo = workflow("echo", { version: 1 }, (p, input: Json) => Promise.resolve([input, p.headers]));
const failing = workflow("failing", { version: 1 }, () => Promise.reject(new Failure(secret, { details: secret })));
const rows = batch("rows", echo, { maxSize: 1, maxWait: "1s" });
const account = object(
  "account",
  { version: 1 },
  { initial: () => null, handlers: { echo: (_, one: unknown) => one } },
);
const resumed = activity<string, Json>("jobs", "resumed");
const beating = implement(resumed, async (input, a) => {
  await a.publish("progress", input);
  if (a.attempt > 1) return a.lastDetails ?? null;
  a.heartbeat(input);
  await new Promise<void>((resolve) => cluster.time.after(0, resolve));
  throw new Error(input);
});
const own = [listener, teller, desk, promising, relay, sleeper, echo, failing, rows];
const workflows = [...own, ...account.workflows, ...scheduler.workflows, ...flowWorkflows()];

async function resultOfEcho(client: Client): Promise<unknown> {
  await cluster.advance("61s");
  return client.run((await client.listRuns({ type: "echo" })).Runs[0]?.ID ?? "").result();
}

async function promiseOf(client: Client) {
  const run = await client.start(promising, null);
  return { run, id: await client.recv("ids", { wait: "1m" }).then(({ value }) => value as string) };
}

/** What a program does, and what it must get. */
const uses: Record<string, [(client: Client) => Promise<unknown>, unknown]> = {
  "the signal of a workflow": [
    async (client) => (await client.start(teller, dated, { headers, request: secret })).result(),
    { value: dated, headers },
  ],
  "a large signal": [async (client) => (await client.start(teller, large)).result(), { value: large, headers: {} }],
  "a start with a signal": [
    async (client) => (await client.startAndTell(listener, null, "note", secret, { id: "1", headers })).result(),
    { value: secret, headers },
  ],
  requests: [
    async (client) => {
      const run = await client.start(desk, null);
      return [await run.ask("echo", secret), (await failureOf(run.ask("echo", secret))).message];
    },
    [secret, secret],
  ],
  "a message to an object": [
    async (client) => (await client.start(account.of("a").echo, dated, { headers })).result(),
    dated,
  ],
  "a delayed message": [
    async (client) => (await client.start(account.of("a").echo, secret, { startAt: cluster.time.now() + 9 })).result(),
    secret,
  ],
  "a resolved promise": [
    async (client) => {
      const { run, id } = await promiseOf(client);
      await client.resolve(id, large);
      return run.result();
    },
    large,
  ],
  "a rejected promise": [
    async (client) => {
      const { run, id } = await promiseOf(client);
      await client.reject(id, new Error(secret));
      return run.result();
    },
    secret,
  ],
  channels: [
    async (client) => {
      await client.start(relay, null);
      await client.putLimit("none", 0);
      await client.select({ sent: send("first", secret), never: take("none") }, { wait: "1m" });
      const second = await client.select({ second: recv("second") }, { wait: "1m" });
      return [second.value, (await client.recv("third", { wait: "1m" })).value];
    },
    [secret, secret],
  ],
  "the reason of a cancellation": [
    async (client) => {
      const run = await client.start(sleeper, null);
      await client.run(run.id).cancel(secret);
      return (await failureOf(run.result())).message;
    },
    secret,
  ],
  "an error": [async (client) => (await failureOf((await client.start(failing, null)).result())).details, secret],
  "a heartbeat and a stream": [
    async (client) => {
      const run = await client.start(resumed, secret);
      return [await run.result(), (await listOf(client.subscribe(run.id, "progress")))[0]?.value];
    },
    [secret, secret],
  ],
  "a batch": [(client) => rows.add(client, "k", secret).then(() => resultOfEcho(client)), [[secret], {}]],
  "a schedule": [
    async (client) => {
      await schedules(client).set("often", echo, secret, { every: "1m", headers });
      return resultOfEcho(client);
    },
    [secret, headers],
  ],
  "a flow that fails": [
    async (client) => {
      const id = await flows(client).execute(flow("f", [step("only", { endpoint: "process://failing/1" })]), secret);
      return (await failureOf(client.run(id).result())).message.includes(secret);
    },
    true,
  ],
};

/** @returns a list that gets the path of each later request that contains the secret */
function watchRequests(): string[] {
  const leaks: string[] = [];
  cluster.onRequest = ({ path, body = "" }) => {
    if ((path + body).includes(secret)) leaks.push(path);
  };
  return leaks;
}

test.for(Object.entries(uses))("no request shows %s", async ([, [use, expected]]) => {
  const leaks = watchRequests();
  quietWorker({ workflows, activities: [beating], codec });
  expect(await cluster.complete(use(cluster.newClient({ codec })))).toEqual(expected);
  expect(leaks).toEqual([]);
});

describe("the timeline of a message to an object", () => {
  const caller = workflow("caller", { version: 1 }, (p, value: string) => p.call(account.of("a").echo, value));
  const codecs = { "no codec": [], "a codec": [encrypted(key)], "a codec for all values": [codec] };
  const cases = Object.entries(codecs).flatMap(([name, codec]) =>
    [secret, large].flatMap((value) => ["client", "workflow"].map((by) => ({ name, codec, value, by }))),
  );

  test.for(cases)("has $value.length characters from a $by, with $name", async ({ codec, value, by }) => {
    quietWorker({ workflows: [caller, ...account.workflows], codec });
    const client = cluster.newClient({ codec });
    const run = await (by === "client" ? client.start(account.of("a").echo, value) : client.start(caller, value));
    await cluster.complete(run.result());
    const id = (await client.listRuns({ type: "account.message" })).Runs[0]?.ID ?? "";
    const { Records } = await client.getTimeline(id, { values: "full" });
    const start = Records.find(({ Op }) => Op === "1");
    expect((await client.getValue(start?.Output)) === value).toBe(true);
    expect((await client.run(id).get()).Input).toEqual({ key: "a", handler: "echo" });
  });
});

describe("by default", () => {
  test("a worker takes the codec of its client, and hides the message of a bug", async () => {
    const buggy = workflow("buggy", { version: 1 }, async (p) => {
      throw new TypeError(`${await p.step("read", () => secret)} ${'"é'.repeat(2000)}`);
    });
    const leaks = watchRequests();
    const client = cluster.newClient({ codec });
    const started = worker({ workflows: [buggy], client, clock: cluster.time, warn: () => undefined });
    const run = await client.start(buggy);
    const message = expect.stringContaining(`TypeError: ${secret}`) as string;
    await expect(cluster.complete(run.result())).rejects.toMatchObject({ code: "not_ready", message });
    expect(await run.get()).toMatchObject({ PausedReason: message, Problem: { Code: "bug", Message: message } });
    await run.terminate(secret);
    await expect(run.result()).rejects.toThrow(secret);
    await cluster.complete(started.stop());
    expect(leaks).toEqual([]);
  });

  test.for([
    ["encrypts", codec, undefined, "bad_request"],
    ["encrypts, for a workflow that allows plain senders", codec, false, "started"],
    [
      "only packs",
      packed("json", {
        pack: (one) => Buffer.from(JSON.stringify(one)),
        unpack: (bytes) => JSON.parse(Buffer.from(bytes).toString()) as unknown,
      }),
      undefined,
      "started",
    ],
  ] as const)("a plain start, if the worker %s", async ([, codec, requireCodec, outcome]) => {
    const hook = workflow("hook", { version: 1, requireCodec }, (_, body: string) => Promise.resolve(body));
    quietWorker({ workflows: [hook], codec });
    await cluster.untilQuiescent();
    const started = cluster.client.start(hook, "plain");
    expect(
      await started.then(
        () => "started",
        (error: Failure) => error.code,
      ),
    ).toBe(outcome);
  });

  test("a codec cannot leave values out", () => {
    expect(() => encrypted(key, { covers: "runs" as never })).toThrow("Remove `covers`");
    expect(() => cluster.newClient({ codec: { ...codec, covers: "runs" as never } })).toThrow("Remove `covers`");
  });

  test("a client without the key gets an error that has the encoded value", async () => {
    await cluster.client.makeChannel("jobs", 1);
    await cluster.newClient({ codec }).send("jobs", secret);
    const details = { Codec: "aes-gcm:1", Value: { $slct: "encoded" } };
    await expect(cluster.client.recv("jobs")).rejects.toMatchObject({ code: "bad_answer", details });
  });
});

describe("a definition with requireCodec", () => {
  const options = { version: 1, requireCodec: true };
  const strict = workflow(
    "strict",
    { ...options, signals: { go: typed<string>() }, requests },
    async (p, input: string) => [input, await p.inbox("go")],
  );
  const vault = object("vault", options, { initial: () => null, handlers: { put: (_, one: string) => one } });
  const task = activity<string, string>("jobs", "strict", { requireCodec: true });
  const rows = batch(
    "rows",
    workflow("write", options, (_, events: string[]) => Promise.resolve(events)),
    { maxSize: 2, maxWait: "1s" },
  );
  const refused: Record<string, (client: Client) => Promise<unknown>> = {
    "a start": (client) => client.start(strict, secret),
    "a large start": (client) => client.start("strict", large),
    "a signal": (client) => client.run("strict/1").tell("go", secret),
    "a start with a signal": (client) => client.startAndTell(strict, secret, "go", secret, { id: "2" }),
    "a message": (client) => client.start(vault.of("a").put, secret),
    "a task": (client) => client.start(task, secret),
    "a promise": (client) => client.resolve(`strict/1/p/1/${"0".repeat(32)}`, secret),
    "a rejection": (client) => client.reject(`strict/1/p/1/${"0".repeat(32)}`, new Error(secret)),
    "an event of a batch": (client) => rows.add(client, "a", secret),
    "a schedule": (client) => schedules(client).set("nightly", strict, secret, { every: "1h" }),
  };

  test.for(Object.entries(refused))("refuses %s without a codec", async ([, call]) => {
    quietWorker({ workflows: [strict, rows, ...vault.workflows], activities: [implement(task, (one) => one)], codec });
    const client = cluster.newClient({ codec });
    const run = await client.start(strict, secret, { id: "1" });
    await cluster.untilQuiescent();
    const uploads: string[] = [];
    cluster.onRequest = ({ method, path }) =>
      void (method === "PUT" && path.startsWith("/value") && uploads.push(path));
    const error = { code: "bad_request", details: { reason: "codec_required" } };
    await expect(call(cluster.client)).rejects.toMatchObject(error);
    expect([(await client.listRuns()).Runs.map(({ ID }) => ID), uploads]).toEqual([["strict/1"], []]);
    await run.tell("go", "encoded");
    expect(await cluster.complete(run.result())).toEqual([secret, "encoded"]);
  });

  test("refuses the plain result of a pending activity, and takes the encoded one", async () => {
    let token = "";
    quietWorker({ activities: [implement(task, (_, call) => ((token = call.token), call.pending()))], codec });
    const client = cluster.newClient({ codec });
    const run = await client.start(task, secret);
    await cluster.untilQuiescent();
    await expect(cluster.client.resolve(token, secret)).rejects.toMatchObject({
      details: { reason: "codec_required" },
    });
    await client.reject(token, new Failure(secret));
    await expect(cluster.complete(run.result())).rejects.toThrow(secret);
  });

  test("a client without the codec can pause a schedule, and its trigger starts no run", async () => {
    quietWorker({ workflows: [strict, ...scheduler.workflows], codec });
    await cluster.complete(schedules(cluster.newClient({ codec })).set("nightly", strict, secret, { every: "1h" }));
    await cluster.complete(schedules(cluster.client).pause("nightly"));
    await expect(schedules(cluster.client).trigger("nightly")).rejects.toMatchObject({ code: "bad_answer" });
    await cluster.untilQuiescent();
    expect((await cluster.client.listRuns({ type: "strict" })).Runs).toEqual([]);
  });
});
