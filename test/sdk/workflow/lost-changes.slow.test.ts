/**
 * Variables whose changes a crash would lose: the lint rule finds them, and a worker refuses them.
 */
import { Linter } from "eslint";
import { parser } from "typescript-eslint";
import { describe, expect, test } from "vitest";
import type { StandardSchema } from "../../../sdk/values/channel.ts";
import { recommended } from "../../../sdk/eslint.ts";
import { accepts, object, workflow, service, type RunContext, type WorkerOptions } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type Run = (p: RunContext) => Promise<unknown>;

function refusalsOf(options: Omit<WorkerOptions, "client">): string[] {
  try {
    cluster.worker(options);
    return [];
  } catch (error) {
    return (error as Error).message.split("; ");
  }
}

const found = (message: string) => /"(.+)" is changed (?:in a )?(\w+)/.exec(message)?.slice(1).join(" in ") ?? message;
const bareLoop = (body: string) => `await p.loop(0, async (n, p) => { ${body}; return n; })`;
/** The code behind the loop reads all variables of these examples. */
const inLoop = (before: string, body: string) =>
  `${before}; ${bareLoop(body)}; use(sum, 合计, a, b, input, list, seen, all, own)`;

describe.each<[string, string[]]>([
  [inLoop("let sum = 0", "sum += n"), ["sum in loop"]],
  [inLoop("var 合计", "[n].forEach(() => 合计++)"), ["合计 in loop"]],
  [inLoop("let a, b", "[a, { b }] = n"), ["a in loop", "b in loop"]],
  [inLoop("", "input--"), ["input in loop"]],
  [inLoop("const list = []", "list.push(n)"), ["list in loop"]],
  [inLoop("const list = (coverage().s[1]++, [])", "coverage().s[2]++; list.push(n)"), ["list in loop"]],
  [inLoop("const seen = new Set()", "seen.add(n)"), ["seen in loop"]],
  [inLoop("const all = { list: [] }", "all.list.push(n)"), ["all in loop"]],
  [inLoop("const all = {}", "all[n] = 1"), ["all in loop"]],
  [inLoop("const all = {}", "all.a.b++"), ["all in loop"]],
  [inLoop("const all = {}", "delete all.a"), ["all in loop"]],
  [inLoop("let sum = 0", "await p.step('add', () => sum++)"), ["sum in loop"]],
  [bareLoop(inLoop("let own = 0", "own++")), ["own in loop"]],
  [`let sum = 0; await p.go(async (p) => { ${inLoop("", "sum++")} })`, ["sum in loop"]],
  ["let last; await p.loop(0, async function body(n, q) { last = n; }); return last", ["last in loop"]],
  ["let id; await p.step('book', async () => { id = await book(); }); return id", ["id in step"]],
  ["const ids = []; await p.step('book', () => ids.push(book())); return ids.length", ["ids in step"]],
  ["await p.step('book', () => { input.id = book(); }); return input", ["input in step"]],
  [
    "const cart = await p.step('read', read); await p.step('add', () => cart.items.push(1)); use(cart)",
    ["cart in step"],
  ],
  ["let id; const book = () => { id = 1; }; await p.step('book', book); return id", ["id in step"]],
  ["let n = 0; function add() { n++; add(); } await p.step('add', () => add()); return n", ["n in step"]],
  [inLoop("let sum = 0; const add = (n) => { sum += n; }", "[n].forEach(add)"), ["sum in loop"]],
  ["const all = {}; await p.step('read', () => Object.assign(all, read())); return all", ["all in step"]],
  [inLoop("", "Object.assign(p.vars, { n }); Object.assign({}, input)"), []],
  ["let n = 0; const next = () => { n++; return n; }; await p.step('a', () => next()); await p.step('b', next)", []],
  ["let n = 0; const add = () => { n++; }; add(); await p.step('use', () => use(n)); return n", []],
  ["await each(async (p, queue) => { await p.step('queue', () => queue.push(1)); return queue; })", []],
  ["while (input.length) await p.step('send', () => send(input.splice(0, 2)))", ["input in step"]],
  ["for (const n of [1, 2]) await p.step('send', () => send(input.shift()))", ["input in step"]],
  ["await p.step('send', () => send(input.shift()))", []],
  ["const { items } = input; await p.step('add', () => items.push(1)); return input", ["input in step"]],
  ["await p.step('a', () => input.forEach((row) => { row.sent = true; })); return input", ["input in step"]],
  ["for (const row of input) await p.step('a', () => { row.sent = true; }); return input[0].sent", ["input in step"]],
  ["for (const row of input) if (!row.sent) await p.step('a', () => { row.sent = 1; }); return input.length", []],
  ["await p.step('a', () => { input.key = 1; }); return input.id", []],
  ["input = await p.step('pay', () => { input.paid = true; return input; }); return input", []],
  ["let at = 0; for (const n of input) { all.push(p.step('a', () => read(at))); at += 100; }", ["at in before"]],
  ["const batch = []; all.push(p.step('a', () => send(batch))); batch.length = 0", ["batch in before"]],
  ["let at = 0; const page = p.step('a', () => read(at)); await page; at += 100", []],
  ["let at = 0; const own = at; all.push(p.step('a', () => read(own))); at += 100", []],
  ["for (let at = 0; at < 3; at++) { all.push(p.step('a', () => read(at))); }", []],
  ["const steps = []; steps.push(p.step('a', () => 1)); steps.push(p.step('b', () => 2))", []],
  ["await p.step('a', () => { p.vars.n = 1; })", ["vars in step"]],
  ["await p.step('a', () => p.vars.list.push(1))", ["vars in step"]],
  ["const add = () => p.vars.n++; add(); await p.step('a', add)", ["vars in step"]],
  ["await p.step('a', () => Object.assign(p.vars, { n: 1 }))", ["vars in step"]],
  ["await p.step('book', () => { input.id = 1; book(input); })", []],
  [inLoop("", "let own = n; own += 1; n++; const list = []; list.push(n)"), []],
  [`${inLoop("let sum = 0; sum++", "use(sum)")}; sum = 1`, []],
  [inLoop("let sum = 0", "let sum = 1; sum++"), []],
  [inLoop("const list = []; const all = {}", "list.includes(n); n = all.a; use(all.push, !all.a)"), []],
  [inLoop("const { vars } = p", "vars.n = n; p.vars.m++"), []],
  [inLoop("const redis = new Redis()", "await p.step('set', () => redis.set(n))"), []],
  [inLoop("let db", "await p.step('read', () => (db ??= connect()).read())"), []],
  [inLoop("", "outside++; await p.step('count', () => outside++)"), []],
  ["let tries = 0; await p.step('try', () => { tries++; if (tries < 3) throw new Error(); })", []],
  ["let sum = 0; await p.go(async (p) => { sum += await p.step('one', () => 1); }); return sum", []],
  [`let count = 0; ${bareLoop("count++")}`, []],
  [`let count = 0; ${bareLoop("use(count); count++")}`, ["count in loop"]],
  ["let id = 1; use(id); await p.step('book', () => { id = 2; })", []],
  ["let id; while (use(id)) await p.step('book', () => { id = 2; })", ["id in step"]],
  ["let id; p.defer(() => use(id)); await p.step('book', () => { id = 2; })", ["id in step"]],
  ["let page; await suite.step('open', () => { page = 1; }); return page", []],
])("W9 %s", (body, expected) => {
  const source = `async (p, input) => { ${body} }`;

  test.each([{}, { parser }])("for ESLint, parser %#", (languageOptions) => {
    const code = `export function make() { let outside = 0; return [workflow("a", {}, ${source}), () => outside]; }`;
    const problems = new Linter().verify(code, [{ languageOptions }, recommended]);
    expect(problems.map(({ message }) => found(message))).toEqual(expected);
  });

  test("for a worker", async () => {
    const url = `data:text/javascript,${encodeURIComponent(`export default ${source}`)}`;
    const { default: run } = (await import(url)) as { default: Run };
    // A step that changes `p.vars` pauses its run when it does.
    const refused = expected.filter((one) => one !== "vars in step");
    expect(refusalsOf({ workflows: [workflow("sum", { version: 1 }, run)] }).map(found)).toEqual(refused);
  });
});

test("the rule names the line, and sees through types", () => {
  const code = `async function helper(p: RunContext) {
    const list = [] as number[];
    await p.loop<number>(0, async (n: number) => list.push(n));
    return list;
  }`;
  expect(new Linter().verify(code, [{ languageOptions: { parser } }, recommended])).toMatchObject([
    { ruleId: "slct/no-lost-change", line: 3, column: 50 },
  ]);
});

const handlers = {
  async sum(this: void, p: RunContext) {
    let sum = 0;
    await p.loop(0, (n, p) => Promise.resolve(n < 5 ? ((sum += n), (sum += 1), n + 1) : p.done()));
    return sum;
  },
};
const anything: StandardSchema = { "~standard": { version: 1, vendor: "test", validate: (value) => ({ value }) } };
const checked = accepts(anything, handlers.sum);
const options = { version: 1 };

test.each<[string, WorkerOptions["workflows"]]>([
  ["plain", [workflow("plain", options, handlers.sum)]],
  ["checked", [workflow("checked", options, checked)]],
  ["shop.sum", service("shop", options, { sum: checked }).workflows],
  ["box", object("box", options, { initial: () => 0, handlers }).workflows],
])("a worker reads methods and handlers: %s", (name, workflows = []) => {
  expect(refusalsOf({ workflows })).toEqual([
    `workflow ${name}: "sum" is changed in a loop and declared outside of it. A crash loses the change: keep the value in the carry`,
  ]);
});

test("it says nothing without a source, or with the guard off", () => {
  expect(refusalsOf({ workflows: [workflow("bound", options, handlers.sum.bind(undefined))] })).toEqual([]);
  expect(refusalsOf({ workflows: [workflow("sum", options, handlers.sum)], guard: "off" })).toEqual([]);
});
