/** How the package looks to the TypeScript compiler of a project that has installed it. */
import { readdirSync, readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { compile } from "../sdk/consumer.ts";

const bundler = { module: "esnext", moduleResolution: "bundler", noEmit: true };

test("W15 a library can export what is made with the SDK, with its declarations", () => {
  const program = `
    import { createClient, recv, type Client } from "slct/client";
    import { accepts, act, end, flowWorkflows, flows, machine, object, service, type RunContext, type StandardSchema } from "slct/sdk";
    import { createTestCluster, matchers } from "slct/testing";
    declare const schema: StandardSchema<unknown, { to: string }>;
    const client = createClient("http://127.0.0.1:8081");
    export const mail = service("mail", { version: 1 }, {
      welcome: accepts(schema, async (_: RunContext, { to }) => to),
    });
    export const counter = object("counter", { version: 1 }, {
      initial: () => 0,
      handlers: { add: async (o, n: number) => (o.state += n) },
    });
    export const alice = counter.of("alice");
    export const once = machine("once", { version: 1 }, {
      start: (n: number) => ({ goto: "run", data: n }),
      states: { run: act({ step: (n: number) => n, done: (n) => end(n) }) },
    });
    export const workflows = [...mail.workflows, ...flowWorkflows()];
    export const orders = () => client.listStates({ prefix: "order/" });
    export const waiting = recv<number>("jobs");
    export const calls = { ...client, ...flows(client) };
    export const start = (...args: Parameters<Client["start"]>) => client.start(...args);
    export const run = (p: RunContext) => ({ ...p, child: p.spawn(mail.handlers.welcome, { to: "a" }) });
    export const cluster = createTestCluster();
    export const time = cluster.time;
    export const { toHaveResult } = matchers;
  `;
  const { errors, declarations } = compile(
    { "package.json": `{ "type": "module" }`, "library.ts": program },
    { module: "nodenext", types: ["node"], declaration: true, emitDeclarationOnly: true },
  );
  expect(errors).toEqual([]);
  expect(declarations).toContain("declare const counter");
  expect(declarations).not.toContain("node_modules");
});

test("W44 W45 W47 W48 the types take what the service takes", () => {
  const program = `
    import { channel, encrypted, type Client } from "slct/client";
    import { workflow, type RunContext } from "slct/sdk";
    interface Order { readonly id: string; readonly total?: number }
    declare const order: Order;
    const undo = workflow("undo", { version: 1 }, async () => "undone");
    export async function run(p: RunContext) {
      p.vars["order"] = order;
      p.close("orders", order);
      p.resolve(p.promise<Order>().id, order);
      p.defer(() => p.call(undo, null));
      return p.call(undo, null).catch(() => "failed").finally(() => undefined);
    }
    const limited = workflow("limited", { version: 1 }, async (_, limit: number | undefined) => limit ?? 10);
    const strict = workflow("strict", { version: 1 }, async (_, limit: number) => limit);
    export async function withoutInput(p: RunContext, client: Client) {
      const sum: number = (await p.call(limited)) + (await p.spawn(limited).result);
      const text: string = await p.call(undo);
      // @ts-expect-error: it needs an input
      p.call(strict);
      return [sum, text, await client.start(limited)];
    }
    const items = channel<Order, { readonly count: number }>("items");
    export async function closed(p: RunContext, client: Client) {
      const one = await p.select({ item: p.recv(items) });
      const other = await client.recv(items);
      p.close(items, { count: 1 });
      // @ts-expect-error: no count
      await client.closeChannel(items, { sum: 1 });
      await client.closeChannel("orders", order);
      return one.ok ? one.value.total : one.value.count + (other.ok ? 0 : other.value.count);
    }
    export async function outside(client: Client) {
      const { total } = await client.run<Order>("order/1").result();
      const text: string = await (await client.start(undo)).result();
      // @ts-expect-error: an order has no price
      const { price } = await client.run<Order>("order/1").result();
      return [total, text, price, encrypted(new Uint8Array(16))];
    }
  `;
  const settings = { types: ["node"], noEmit: true };
  for (const resolution of [
    { module: "esnext", moduleResolution: "bundler" },
    { module: "commonjs", moduleResolution: "node10", ignoreDeprecations: "6.0" },
    // In a CommonJS project, which has no "type".
    { module: "node16" },
  ]) {
    expect(compile({ "program.ts": program }, { ...settings, ...resolution }).errors, resolution.module).toEqual([]);
  }
});

test("W46 a machine knows its states", () => {
  const program = `
    import { act, after, end, goto, machine, recv, wait, type MachineState, type States } from "slct/sdk";
    type Door = States<{ closed: { knocks: number }; open: { by: string }; broken: null }>;
    const closed: MachineState<{ knocks: number }, string, Door | { end: string }> = wait({
      select: ({ knocks }) => ({ knock: recv<string>("knock"), late: after(knocks) }),
      on: {
        knock: ({ knocks }, name) => (name.ok ? goto("open", { by: name.value }) : goto("closed", { knocks: knocks + 1 })),
        late: ({ knocks }) => (knocks > 9 ? goto("broken", null) : end("late")),
      },
    });
    const broken = act<null, string, number, Door>({ step: () => 1, done: () => goto("closed", { knocks: 0 }) });
    export const door = machine<string, Door, string>("door", { version: 1 }, {
      start: (by) => goto("open", { by }),
      states: { closed, broken, open: act({ step: ({ by }) => by.length, done: ({ by }) => end(by), failed: () => goto("broken", null) }) },
      cancelled: (data) => end(data && "by" in data ? data.by : "cancelled"),
    });

    const start = () => goto("closed", { knocks: 0 });
    const open = act<{ by: string }, string, number, never>({ step: () => 1, done: () => { throw new Error(); } });
    const all = { closed, broken, open };
    machine<null, Door, string>("a", { version: 1 }, { start, states: all });
    // @ts-expect-error: no such state
    machine<null, Door, string>("a", { version: 1 }, { start: () => goto("clsed", { knocks: 0 }), states: all });
    // @ts-expect-error: the data of another state
    machine<null, Door, string>("a", { version: 1 }, { start: () => goto("open", { knocks: 0 }), states: all });
    // @ts-expect-error: a state is missing
    machine<null, Door, string>("a", { version: 1 }, { start, states: { closed, open } });
    machine<null, Door, string>("a", { version: 1 }, {
      start,
      states: {
        ...all,
        closed: wait({
          select: () => ({ knock: recv("knock") }),
          // @ts-expect-error: no such state
          on: { knock: () => goto("opn", { by: "" }) },
        }),
        // @ts-expect-error: the data of another state
        open: act({ step: ({ by }) => by, done: (_, by) => goto("closed", { by }) }),
      },
    });

    // A step and other cases.
    machine<null, Door, string>("a", { version: 1 }, {
      start,
      states: {
        ...all,
        open: act({
          step: ({ by }) => by,
          done: (_, by) => end(by),
          select: ({ by }) => ({ close: recv<number>("close"), late: after(by.length) }),
          on: { close: (_, n) => goto("closed", { knocks: n.ok ? n.value : 0 }), late: ({ by }, { at }) => end(by + at.toFixed()) },
        }),
        // @ts-expect-error: no transition for "close"
        closed: act({ step: () => 1, done: () => end(""), select: () => ({ close: recv("close") }), on: {} }),
      },
    });
  `;
  expect(compile({ "program.ts": program }, bundler).errors).toEqual([]);
});

test("W46 without type arguments, a machine knows the names of its states", () => {
  const program = `
    import { act, after, end, goto, machine, wait } from "slct/sdk";
    const run = act({ step: (n: number) => n, done: (n) => (n > 1 ? goto("pause", n) : end(n)) });
    const pause = wait({ select: (_: number) => ({ over: after("1s") }), on: { over: (n) => goto("run", n) } });
    machine("b", { version: 1 }, { start: (n: number) => goto("run", n), states: { run, pause } });
    // @ts-expect-error: "run" goes to "pause"
    machine("b", { version: 1 }, { start: (n: number) => goto("run", n), states: { run } });
    // @ts-expect-error: "pause" goes to "run"
    machine("b", { version: 1 }, { start: (n: number) => goto("pause", n), states: { pause } });
  `;
  expect(compile({ "program.ts": program }, bundler).errors).toEqual([]);
});

describe("the types of the platform are those of the project", () => {
  const program = `
    import { createClient } from "slct/client";
    import { workflow, serve } from "slct/sdk";
    import { createTestCluster } from "slct/testing";
    export const handler = serve({ workflows: [], secrets: [] });
    export const client = createClient({ endpoints: "http://127.0.0.1:8081", fetch: createTestCluster().fetch });
    export const backup = () => client.backup();
    export const read = workflow("read", { version: 1 }, (p, url: string) => p.step("read", async ({ signal }) => {
      if (signal.aborted) return "";
      READ
    }));
  `;
  const read = `
      // @ts-expect-error: a signal has no such member
      signal.nothing;
      const response: Response = await handler(new Request(url, { signal }));
      return response.text();`;
  test.each([
    { name: "none", lib: ["es2023"], read: "return url;" },
    { name: "DOM", lib: ["es2023", "dom"], read },
    { name: "Node", lib: ["es2023"], types: ["node"], read },
  ])("$name", ({ lib, types = [], read }) => {
    const files = { "package.json": `{ "type": "module" }`, "program.ts": program.replace("READ", read) };
    const settings = { module: "nodenext", lib, types, declaration: true, emitDeclarationOnly: true };
    expect(compile(files, settings).errors).toEqual([]);
  });
});

test.each([
  ["sdk", "worker", "worker({ workflows: [] })"],
  ["testing", "createTestCluster", "createTestCluster()"],
  ["embedded", "embed", "await embed()"],
])("`await using` takes the result of slct/%s, even if `lib` lacks ESNext.Disposable", (module, name, call) => {
  const program = `import { ${name} } from "slct/${module}"; await using one = ${call};`;
  const files = { "package.json": `{ "type": "module" }`, "program.ts": program };
  expect(compile(files, { module: "nodenext", lib: ["es2023"], types: [], noEmit: true }).errors).toEqual([]);
});

test("W49 no declaration has a typed array with a type argument, which TypeScript knows since 5.7", () => {
  const dist = new URL("../../dist/", import.meta.url);
  const files = readdirSync(dist, { recursive: true, encoding: "utf8" }).filter((name) =>
    /^(sdk\/.*|api\/(responses|requests))\.d\.ts$/.test(name),
  );
  const having = (pattern: RegExp) => files.filter((name) => pattern.test(readFileSync(new URL(name, dist), "utf8")));
  expect(having(/Uint8Array/)).not.toEqual([]);
  expect(having(/(\dArray|Buffer|DataView)</)).toEqual([]);
});

test("the compiler refuses each mistake with the declarations of a workflow, and names a wrong member", () => {
  const mistakes = [
    `run.tell("pause", null)`,
    `run.tell("pay", "3")`,
    `run.tell("size", "a")`,
    `run.ask("size", 1)`,
    `client.run(plain, "1").ask("size", "a")`,
    `client.run(plain, "1").tell("pay", 3)`,
    `is<string>(await run.ask("size", "a"))`,
    `is<string>(await run.result())`,
    `is<string>((await run.vars()).name)`,
    `run.vars({ until: "nmae" })`,
    `client.start(shop, { plan: "gold" })`,
    `client.startAndTell(shop, { plan: "pro" }, "pay", "3", { id: "1" })`,
    `workflow("a", { version: 1, vars, labels: ["count"] }, async () => {})`,
    ...[
      `p.go((p) => p.inbox("py"))`,
      `p.scope((p) => p.inbox("py"))`,
      `p.map([1], (_, p) => p.inbox("py"))`,
      `p.loop(0, async (n, p) => (await p.request("sise"), n))`,
      `p.vars.count = "1"`,
      `p.run(plain, "1").tell("pay", 3)`,
      `(await p.request("size")).reply("1")`,
      `(await p.select({ size: p.request("size"), late: p.after(1) })).reply(1)`,
    ].map((code) => `workflow("b", options, async (p) => { ${code}; })`),
  ];
  const program = `
    import { accepts, createClient, typed, workflow } from "slct/sdk";
    import type { RunContext, StandardSchema, WorkflowContext } from "slct/sdk";
    declare const is: <T>(value: T) => void;
    declare const pay: StandardSchema<number, { cents: number }>;
    const vars = typed<{ name: string; count: number }>();
    const requests = { size: { input: typed<string>(), output: typed<number>() } };
    const options = { version: 1, signals: { pay }, requests, vars };
    export const plain = workflow("plain", { version: 1, labels: ["any"] }, async (p) => void (p.vars.any = "a"));
    export const shop = workflow("shop", { ...options, labels: ["name"] }, async (p, _: { plan: "pro" }) => {
      is<RunContext>(p);
      is<WorkflowContext>(p);
      is<number[]>(await p.map(["a"], (text, p) => p.step("size", () => text.length)));
      return (await p.inbox("pay")).cents;
    });
    export const checked = workflow("checked", options, accepts(pay, async (p, { cents }) => {
      is<number>(cents + (await p.inbox("pay")).cents + (await p.run(shop, "1").ask("size", "a")));
      return p.call(shop, { plan: "pro" });
    }));
    const client = createClient("http://127.0.0.1:8081");
    export const run = client.run(shop, "1");
    is<string>((await run.vars({ until: "name" })).name);
    is<number>(await (await client.startAndTell(shop, { plan: "pro" }, "pay", 3, { id: "1" })).result());
    await client.run("any/1").tell("any", { any: 1 });
    ${mistakes.map((code) => `// @ts-expect-error\n${code};`).join("\n")}
    await client.start(shop, { plan: "pro", colour: 1 });
  `;
  const { errors } = compile(
    { "package.json": `{ "type": "module" }`, "shop.ts": program },
    { module: "nodenext", types: ["node"], declaration: true, emitDeclarationOnly: true },
  );
  expect(errors).toEqual([expect.stringContaining("colour")]);
});

describe("programs that rely on inferred types", () => {
  const preamble = `
  import { createClient } from "slct/client";
  import * as sdk from "slct/sdk";
  declare const is: <T>(value: T) => void;
  const client = createClient("http://127.0.0.1:8081");
  const twice = sdk.workflow("twice", { version: 1, signals: { go: sdk.typed<null>() } }, async (_, n: number) => 2 * n);
  const plain = sdk.workflow("plain", { version: 1 }, async () => 1);
`;

  const programs = {
    "starts.ts": `
    is<number>(await (await client.start(plain)).result());
    is<number>(await (await client.startAndTell(twice, 1, "go", null, { id: "1" })).result());
    export const exported = await client.start(twice, 1);
  `,
    "migrate.ts": `
    sdk.workflow("next", { version: 2, migrate: true }, async () => 1);
    sdk.workflow("next", { version: 2, migrate: (old) => ({ input: Number(old.input) }) }, async (_, n: number) => n);
  `,
    "verbs.ts": `
    for (const run of [await client.start(twice, 1), await client.start<number>("twice", 1)]) {
      is<number>(await run.result().then((value) => value));
      is<boolean>(await run.cancel("why"));
      is<unknown>((await run.vars({ until: "name" }))["name"]);
      await run.tell("go", null);
      // @ts-expect-error
      is<string>(await run.result());
    }
    const order = sdk.workflow("order", { version: 1 }, async () => 1);
    is<sdk.RunHandle<number, sdk.Shape>>(await client.start(sdk.workflow<null, number>("other")));
    is<() => Promise<number>>((await client.start(order)).result);
    export const begin = <D extends sdk.Shape>(one: sdk.Workflow<null, number, D>): Promise<sdk.StartedRun<number, D>> =>
      client.start(one, null);
  `,
  };

  test("compile", () => {
    const files = Object.fromEntries(Object.entries(programs).map(([name, code]) => [name, preamble + code]));
    const settings = { module: "nodenext", lib: ["es2023"], types: ["node"], skipLibCheck: true };
    const strictest = { noUncheckedIndexedAccess: true, noPropertyAccessFromIndexSignature: true };
    const emitting = { declaration: true, emitDeclarationOnly: true };
    const project = { "package.json": `{ "type": "module" }`, ...files };
    expect(compile(project, { ...settings, ...strictest, ...emitting }).errors).toEqual([]);
  });
});
