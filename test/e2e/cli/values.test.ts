/**
 * `slct select`, `send`, `recv` and `close` in scripts and pipes, against three nodes of which one dies.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { ProcessCluster, waitFor } from "../harness.ts";
import { slct as run, spawnSlct, type Ran } from "./command.ts";

let cluster: ProcessCluster;
let endpoints: string;
beforeAll(async () => {
  cluster = await ProcessCluster.open(3);
  endpoints = cluster.ids.map((id) => cluster.member(id).api).join(",");
});
afterAll(() => cluster.close());

const slct = (...args: string[]) => run(endpoints, args);
const piped = (input: string | Uint8Array, ...args: string[]) => run(endpoints, args, input);
const receivers = async (chan: string, count = 1) =>
  waitFor(`somebody at ${chan}`, async () => {
    const { body } = await cluster.call<{ Receivers?: number }>(`/channel/${chan}`);
    return body.Receivers === count;
  });
const codeAnd = ({ code, err }: Ran) => [code, err.split("\n")[0]];

test("the exit code of a select is the number of its case", async () => {
  const waiting = slct("select", "recv approvals", "after 1h", 'send "audit log" {"a":1.0}');
  await receivers("approvals");
  expect(await slct("recv", "audit log")).toEqual({ code: 0, out: '{"a":1.0}\n', err: "" });
  const { code, out } = await waiting;
  expect([code, JSON.parse(out)]).toMatchObject([2, { Case: 2, Op: 2, Chan: "audit log", Ok: true }]);
  expect((await slct("select", "recv approvals", "default")).code).toBe(1);
});

test.each([
  [
    ["select", "recieve x"],
    [64, "slct: not a case of a select: recieve x"],
  ],
  [
    ["select", "after soon"],
    [64, 'slct: after soon: not a duration: "soon"'],
  ],
  [
    ["send", "jobs", "hello"],
    [64, "slct: not JSON: hello"],
  ],
  [
    ["send", "jobs", "1", "--wait", "1ms"],
    [75, "slct: nothing happened within 1ms"],
  ],
])("%j is refused", async (args, expected) => {
  expect(codeAnd(await slct(...args))).toEqual(expected);
});

test("lines go through a channel in order, once, and while a node dies", async () => {
  const reader = slct("recv", "lines", "--follow");
  await receivers("lines");
  const lines = '\ufeff{"n":1.0}\r\n\r\n"two"\n[3]';
  expect(await piped(lines, "send", "lines", "--request-id", "import")).toEqual({ code: 0, out: "", err: "" });
  await receivers("lines");
  await cluster.kill(await cluster.leader(), "SIGKILL");
  expect((await piped(`${lines}\n4`, "send", "lines", "--request-id", "import")).code).toBe(0);
  expect((await slct("close", "lines", '"bye"')).code).toBe(0);
  expect(await reader).toEqual({
    code: 0,
    out: '{"n":1.0}\n"two"\n[3]\n4\n',
    err: 'slct: channel lines is closed: "bye"\n',
  });
  expect((await slct("recv", "lines")).code).toBe(1);
  expect(codeAnd(await slct("send", "lines", "5"))).toEqual([73, "slct: channel lines is closed"]);
});

test("a value that nobody reads is not lost, and a signal ends a wait", async () => {
  const reader = spawnSlct(endpoints, ["recv", "jobs", "--follow", "--text"]);
  await receivers("jobs");
  reader.child.stdout?.destroy();
  expect((await slct("send", "jobs", "--text", "a b")).code).toBe(0);
  expect(codeAnd(await reader)).toEqual([70, 'slct: nobody has read the last value: "a b"']);

  const waiting = spawnSlct(endpoints, ["recv", "jobs", "--request-id", "mine"]);
  await receivers("jobs");
  waiting.child.kill("SIGINT");
  const { code, err } = await waiting;
  expect([code, err]).toEqual([130, "\nTo go on where it stopped, repeat the command with --request-id mine\n"]);
});

test("input that is no UTF-8 or no JSON names the line", async () => {
  const utf16 = await piped(Buffer.from("\ufeff[1]\n", "utf16le"), "send", "jobs");
  expect(codeAnd(utf16)).toEqual([64, "slct: the input is not UTF-8"]);
  await cluster.call("/channel/room", { method: "PUT", body: { Buffer: 9 } });
  const broken = await piped("1\n{\n", "send", "room", "--request-id", "x");
  expect(broken.err).toBe(
    "slct: line 2 is not JSON: {\n  Each line is a value. Correct it, and go on with --request-id x\n",
  );
});
