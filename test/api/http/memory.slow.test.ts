/** The bounds on the memory of all requests together. test/faults/run-memory.alone.test.ts has them on a small heap. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import type { MemoryLimits } from "../../../api/memory/memory.ts";
import { Claim, parsedBytesOf, Room } from "../../../api/memory/room.ts";
import type { ProblemOut } from "../../../protocol/http/responses.ts";
import type { RunOut } from "../../../protocol/http/runs.ts";
import { startLocalServer } from "../local-server.ts";

const megabyte = 1_000_000;

test("a full room lets only small requests and its oldest one go on, and refuses those that have not begun", async () => {
  const room = new Room({ bytesMax: megabyte, waitMsMax: 1 });
  const [oldest, second, begun, late] = [new Claim(room), new Claim(room), new Claim(room), new Claim(room)];
  await oldest.parse(megabyte / 2);
  await second.parse(megabyte / 2);
  const mayGrow = () => [oldest, second, late].map((claim) => claim.mayParse(megabyte));
  expect([mayGrow(), late.mayParse(1000)]).toEqual([[true, false, false], true]);
  begun.hasBegun = true;
  const waiting = Promise.all([second.parse(megabyte), begun.parse(megabyte)]);
  await expect(late.parse(megabyte)).rejects.toMatchObject({ code: "overloaded" });
  oldest.end();
  expect(mayGrow()).toEqual([false, true, false]);
  second.end();
  await waiting;
  begun.end();
  expect(late.mayParse(megabyte)).toBe(true);
});

test("the oldest request does not wait for its own parts, of which one at a time passes a full room", async () => {
  const room = new Room({ bytesMax: megabyte, waitMsMax: 1 });
  const [oldest, other] = [new Claim(room), new Claim(room)];
  await oldest.reserve("order/1", megabyte / 2);
  await other.parse(megabyte / 2);
  const [first, second, foreign] = [new Claim(room, oldest), new Claim(room, oldest), new Claim(room, other)];
  const mayGrow = () => [first, new Claim(room, first), second, foreign].map((claim) => claim.mayParse(2 * megabyte));
  expect(mayGrow()).toEqual([true, true, true, false]);
  await first.parse(megabyte);
  expect(mayGrow()).toEqual([true, true, false, false]);
  const waiting = second.parse(megabyte);
  first.end();
  await waiting;
});

test("many small values count for more than their text", () => {
  const [text, values] = [JSON.stringify("x".repeat(30_000)), JSON.stringify(Array(10_000).fill({}))];
  expect(parsedBytesOf(values)).toBeGreaterThan(10 * parsedBytesOf(text));
});

async function open(memory: Partial<MemoryLimits>) {
  const server = await startLocalServer({ memory });
  onTestFinished(() => server.close());
  const ask = async <T>(method: string, path: string, body?: object) => {
    const headers = { "content-type": "application/json" };
    const response = await fetch(server.url + path, { method, headers, ...(body && { body: JSON.stringify(body) }) });
    return { status: response.status, body: (await response.json()) as T & Partial<ProblemOut> };
  };
  return { server, ask };
}

const head = { slct: 2, process: "scan", version: "1", seed: "0".repeat(32), input: null, turn: 1 };

test("a journal whose outline does not fit is refused with advice", async () => {
  const { ask } = await open({ roomBytesMax: megabyte });
  const Add = Array.from({ length: 5000 }, (_, n) => ({ op: `${n + 1}`, is: "spawn page", did: true }));
  const Data = { ...head, slct: 1, result: { error: { message: "no" } }, failed: true, run: head };
  await ask("PUT", "/state/scan%2F1", { Data, Failed: true, Journal: { Add } });
  const { body } = await ask("POST", "/run/scan%2F1/retry", { DryRun: true });
  expect([body.code, body.detail]).toEqual(["too_large", expect.stringContaining("a larger heap")]);
});

test("a run shows none of its large results while it has megabytes of them", async () => {
  const { ask } = await open({});
  const chans = ["a", "b", "c"];
  const Selects = chans.map((Chan, n) => ({ ID: `${n + 1}`, Cases: [{ Op: 1, Chan }] }));
  await ask("PUT", "/state/scan%2F1", { Data: head, Selects });
  const outputs = async () => (await ask<RunOut>("GET", "/run/scan%2F1/timeline")).body as { Records?: RunOut["Now"] };
  await ask("POST", "/channel/a/close", { Value: "a".repeat(3 * megabyte) });
  await ask("POST", "/channel/b/close", { Value: "b" });
  expect((await outputs()).Records?.slice(1).map(({ Cut }) => Cut)).toEqual([3 * megabyte + 2, undefined, undefined]);
  await ask("POST", "/channel/c/close", { Value: "c".repeat(3 * megabyte) });
  expect((await outputs()).Records?.slice(1).map(({ Output }) => Output)).toEqual([null, "b", null]);
});

test("clients that do not read large responses hold others up only until they lose their connections", async () => {
  const { server, ask } = await open({ unsentBytesMax: megabyte, unsentIdleMsMax: 50_000 });
  await ask("PUT", "/state/small", { Data: 1 });
  // More than the kernel takes for a client that does not read.
  const Selects = ["1", "2", "3", "4", "5", "6"].map((ID) => ({ ID, Cases: [{ Op: 1, Chan: "large" }] }));
  await ask("PUT", "/state/large", { Selects });
  await ask("POST", "/channel/large/close", { Value: "x".repeat(3 * megabyte) });
  const idle = connect(server.port, "127.0.0.1");
  onTestFinished(() => void idle.destroy());
  idle.write("GET /state/large HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
  const [accepted] = (await once(server.server, "connection")) as [Socket];
  await once(idle, "readable");
  const statusOf = async (id: string) => (await fetch(`${server.url}/state/${id}`, { method: "HEAD" })).status;
  expect([await statusOf("large"), await statusOf("small")]).toEqual([503, 200]);
  // The limit is shortened only now, so that it cannot end before the requests above.
  expect(accepted.timeout).toBe(50_000);
  accepted.setTimeout(50);
  await expect.poll(() => statusOf("large"), { timeout: 20_000, interval: 200 }).toBe(200);
});
