/**
 * `slct state`, `chan` and the commands about processes, as people inspect and repair a cluster.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Failure, workflow, worker, type Worker } from "../../../sdk/sdk.ts";
import { ProcessCluster } from "../harness.ts";
import { program, slct as run } from "./command.ts";

const order = workflow("order", { version: 1 }, async (p, price: number) => {
  p.vars["step"] = "pay";
  const paid = await p.recv<number>(`paid-${price}`);
  if (paid < price) throw new Failure("too little");
  return { paid };
});

const dir = mkdtempSync(join(tmpdir(), "slct-cli-"));
let cluster: ProcessCluster;
let running: Worker;
let endpoints: string;
beforeAll(async () => {
  cluster = await ProcessCluster.open(1);
  endpoints = cluster.member("n1").api;
  running = worker({ workflows: [order], endpoints });
});
afterAll(async () => {
  await running.stop();
  await cluster.close();
  rmSync(dir, { recursive: true });
});

const slct = (...args: string[]) => run(endpoints, args);
const piped = (input: string, ...args: string[]) => run(endpoints, args, input);
const outputOf = async (...args: string[]) => (await slct(...args)).out;

test("a state is stored, shown, changed in an editor, and deleted", async () => {
  const selects = [
    {
      ID: "pay",
      Cases: [
        { Op: "recv", Chan: "till" },
        { Op: "time", At: "2099-01-01T00:00Z" },
      ],
    },
  ];
  await piped(
    `{"Data": {"total": 30.0, "\\u001b": 1},\r\n"Selects": ${JSON.stringify(selects)}}`,
    "state",
    "put",
    "cart-1",
  );
  await slct("state", "put", "cart-2", '{"Data": 2}');
  const cases = "select {  // pay\ncase <-till:\ncase <-at(2099-01-01T00:00:00.000Z):\n}\n";
  const shown = await outputOf("state", "get", "cart-1");
  expect(shown).toMatch(/^cart-1: waiting for \d+ s, version 1\n/);
  expect(shown).toContain(`${cases}data: {"total":30.0,"\\u001b":1}\n`);
  expect(await outputOf("state", "ls", "--prefix", "cart-", "--status", "waiting")).toMatch(
    /^ID {6}STATUS {3}FOR +WAITS FOR\ncart-1 {2}waiting {2}\d+ s {2}<-till \| <-at/,
  );

  const editor = join(dir, "editor");
  const edit = (script: string) => {
    writeFileSync(editor, `#!/bin/sh\n${script}`, { mode: 0o755 });
    return run(endpoints, ["state", "edit", "cart-1"], undefined, { EDITOR: editor });
  };
  expect(await slct("state", "pause", "cart-1", "--reason", "stock check")).toMatchObject({ code: 0, out: "cart-1\n" });
  expect((await edit(`sed -i s/30.0/31.50/ "$1"`)).err).toBe("");
  expect(await outputOf("state", "get", "cart-1", "-o", "json")).toMatch(
    /"total":31.50.*"ID":"pay".*"Status":"paused"/,
  );

  const late = await edit(`sed -i s/31.50/32/ "$1"; ${process.execPath} ${program} state resume cart-1`);
  expect([late.code, late.err]).toEqual([73, expect.stringContaining("Nothing was stored. Your text is in ")]);
  const kept = late.err.trim().split(" ").at(-1) ?? "";
  expect(readFileSync(kept, "utf8")).toContain('"total": 32');
  rmSync(join(kept, ".."), { recursive: true });

  const { code, err } = await piped("cart-1\r\ncart-2\ncart-3\n", "state", "rm", "-");
  expect([code, err]).toEqual([66, expect.stringMatching(/^slct: there is no state cart-3\n.*slct state ls/)]);
  expect(await outputOf("state", "ls", "--prefix", "cart-")).toBe("");
});

test.for(["state", "chan"])("%s rm - ignores spaces around a name, unless that name exists", async (group) => {
  const make = (name: string) =>
    outputOf(...(group === "state" ? ["state", "put", name, "{}"] : ["chan", "make", name]));
  await Promise.all(["pad-1", "pad-2", "pad-3", "pad-3 "].map(make));
  const removed = await piped("pad-1  \r\n  \n\tpad-2\u00a0\npad-3 \n", group, "rm", "-");
  expect(removed).toEqual({ code: 0, out: "pad-1\npad-2\npad-3 \n", err: "" });
  expect(await outputOf(group, "rm", "pad-3")).toBe("pad-3\n");
});

test.each([
  ["a byte order mark and CRLF", '\ufeff{"Data": "new",\r\n"Selects": []}\r\n', "", "new"],
  ["Latin-1", Buffer.from('{"Data": "café", "Selects": []}', "latin1"), "not UTF-8", "old"],
  ["a misspelt field", '{"Dat": "new", "Selects": []}', "Dat is not one of Data, Vars", "old"],
  ["no selects", '{"Data": "new"}', "needs the list Selects", "old"],
  ["a comma too many", '{"Data": "new",\n"Selects": [],\n}', "line 3", "old"],
])("an editor saves %s", async (id, saved, message, Data) => {
  await slct("state", "put", id, '{"Data": "old"}');
  writeFileSync(join(dir, "saved"), saved);
  const { code, err } = await run(endpoints, ["state", "edit", id], "", { EDITOR: `cp ${dir}/saved`, TMPDIR: dir });
  expect([code, err]).toEqual([message ? 64 : 0, expect.stringContaining(message)]);
  expect(JSON.parse(await outputOf("state", "get", id, "-o", "json"))).toMatchObject({ Data });
});

test("those that are paused go on, in a pipe", async () => {
  await Promise.all(
    ["a-1", "a-2"].map((id) => slct("state", "put", id, '{"Selects":[{"ID":"x","Cases":[{"Op":1}]}]}')),
  );
  await slct("state", "pause", "a-1", "a-2");
  const paused = await outputOf("state", "ls", "--status", "paused", "-o", "name");
  expect(paused).toBe("a-1\na-2\n");
  const resumed = await piped(paused, "state", "resume", "-", "-o", "json");
  expect(resumed.out.match(/"Status":"waiting"/g)).toHaveLength(2);
});

test("a channel is made, shown and deleted", async () => {
  await slct("chan", "make", "box", "3");
  await slct("send", "box", "1");
  expect(await outputOf("chan", "ls", "--prefix", "box")).toMatch(/^CHAN .*\nbox {3}1\/3 /);
  expect(JSON.parse(await outputOf("chan", "get", "box"))).toMatchObject({ Chan: "box", Buffer: 3, Values: 1 });
  expect(await slct("chan", "rm", "box")).toMatchObject({ code: 73, err: "slct: channel box has waiters or values\n" });
  await slct("recv", "box");
  const closed = () => outputOf("chan", "ls", "--prefix", "box", "--before", "2099-01-01", "-o", "name");
  expect(await closed()).toBe("");
  await slct("close", "box");
  expect(await piped(await closed(), "chan", "rm", "-")).toEqual({ code: 0, out: "box\n", err: "" });
});

test("a process is started, watched, and ends", async () => {
  expect(await outputOf("run", "start", "order", "30", "--id", "1")).toBe("order/1\n");
  await slct("run", "start", "order", "31", "--id", "2");
  await slct("run", "start", "order", "32", "--id", "3");
  await slct("send", "paid-30", "30");
  expect(await slct("run", "result", "order/1")).toEqual({ code: 0, out: '{"paid":30}\n', err: "" });
  await cluster.call("/run/order%2F2?until=waiting&wait=20");
  expect(await outputOf("run", "vars", "order/2")).toBe('{"step":"pay"}\n');
  await slct("send", "paid-31", "1");
  expect(await slct("run", "result", "order/2")).toEqual({ code: 1, out: "", err: "slct: too little\n" });
  expect((await slct("run", "result", "order/3", "--wait", "1ms")).code).toBe(75);
  expect((await slct("run", "cancel", "order/3")).code).toBe(0);
  expect((await slct("run", "result", "order/3")).code).toBe(1);
  expect((await slct("run", "cancel", "order/3")).code).toBe(1);
  expect((await slct("events", "--prefix", "order/1")).out).toMatch(/T.*Z +\d+ +state.created +order\/1\n/);
});

test("an import names a wrong line, and goes on when it is repeated", async () => {
  const lines = Array.from({ length: 1200 }, (_, n) => `{"ID":"导入/${n}","Data":1.0}`);
  const importing = (all: string[]) =>
    piped(`\ufeff${all.join("\r\n")}\r\n\r\n`, "--namespace", "in", "state", "import");
  const wrong = await importing(lines.with(600, '{"ID":"x","Select":[]}'));
  expect([wrong.code, wrong.err]).toEqual([65, expect.stringMatching(/Use "Selects"[^]*line 601/)]);
  expect((await importing(["{}"])).code).toBe(64);
  expect((await importing(lines)).out).toBe("201 created, 999 existed already\n");
  expect(await outputOf("state", "get", "in:导入/600")).toContain("data: 1.0");
});

test("the traffic of a channel names its sender", async () => {
  await slct(
    "state",
    "put",
    "发送者",
    '{"Make":[{"Chan":"t","Buffer":1}],"Selects":[{"ID":"1","Cases":[{"Op":2,"Chan":"t"}]}]}',
  );
  expect(await outputOf("chan", "traffic", "t")).toMatch(/"Senders":\[[^\]]*发送者/);
});
