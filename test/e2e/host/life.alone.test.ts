/**
 * The life of the host in a node: its first session, the death of its thread, and the end of the node.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, expect, test } from "vitest";
import { ask, RawWorker } from "../../host/raw-worker.ts";
import { waitFor } from "../harness.ts";
import { expectDoubled, loggedEnds, Machine, metric } from "./nodes.ts";

const machine = new Machine();
afterAll(() => machine.close());

const workflows = ["double"];

test.concurrent("the first session starts the thread, and the next one after its death another", async () => {
  const preload = join(machine.dir, "threads.mjs");
  writeFileSync(preload, `process.on("worker", (thread) => process.once("SIGUSR2", () => thread.terminate()));`);
  const [node] = await machine.cluster({ env: { NODE_OPTIONS: `--import ${pathToFileURL(preload).href}` } });
  const starts = () => node.log.filter(({ event }) => event === "host_started").length;
  expect([starts(), await metric(node, "slct_host_heap_bytes")]).toEqual([0, 0]);

  const worker = await RawWorker.open({ ...node, workflows, name: "first" });
  expect(worker.lines[0]).toEqual({
    Is: "session",
    Session: expect.stringMatching(/^n1\./) as string,
    BytesMax: 4194304,
  });
  expect(worker.response.headers).toMatchObject({ "x-accel-buffering": "no", "content-type": "application/x-ndjson" });
  await expectDoubled(node, "double");
  await waitFor("the metric", async () => (await metric(node, "slct_host_sessions")) === 1);

  node.child.kill("SIGUSR2");
  expect(await worker.ended).toMatchObject({ Code: "internal", Reason: "The thread of the host has failed." });
  expect(await worker.post([])).toMatchObject({ status: 404, code: "not_found" });
  expect([await metric(node, "slct_host_restarts_total"), await metric(node, "slct_host_sessions")]).toEqual([1, 0]);

  const next = await RawWorker.open({ ...node, workflows, name: "next" });
  await expectDoubled(node, "double");
  next.close();
  await waitFor("the end", () => loggedEnds(node, "next").length > 0);
  expect([starts(), loggedEnds(node, "first"), loggedEnds(node, "next")]).toEqual([2, ["internal"], ["closed"]]);
  expect(await metric(node, 'slct_host_sessions_ended_total{code="closed"}')).toBe(1);
});

test.concurrent("sessions end when the node begins to drain, while it still serves", async () => {
  const [node] = await machine.cluster({ flags: ["--drain-ms", "60000"] });
  // Now a balancer seems to watch it.
  await ask(node, "GET", "/readyz");
  const worker = await RawWorker.open({ ...node, workflows });
  node.child.kill("SIGTERM");
  expect(await worker.ended).toMatchObject({ Code: "no_leader" });
  await expect(RawWorker.open({ ...node, workflows })).rejects.toMatchObject({ status: 503 });
  expect(await ask(node, "GET", "/state")).toMatchObject({ status: 200 });
  node.child.kill("SIGTERM");
  expect(await node.exited).toBe(0);
});

test.concurrent("a node that stops without draining sends the last line, and is not forced", async () => {
  const [node] = await machine.cluster({});
  const worker = await RawWorker.open({ ...node, workflows, name: "last" });
  node.child.kill("SIGINT");
  expect(await worker.ended).toMatchObject({ Code: "no_leader" });
  expect(await node.exited).toBe(0);
  expect(node.log.at(-1)).toMatchObject({ msg: "stopped" });
  expect(loggedEnds(node, "last")).toEqual(["no_leader"]);
});

test.concurrent(
  "a node without a majority ends its sessions and refuses new ones; one without a host has none",
  async () => {
    const [node, other] = await machine.cluster({}, { flags: ["--host-sessions", "0"] });
    await expect(RawWorker.open({ ...other, workflows })).rejects.toThrow(/^404 .*--host-sessions 0/);
    const worker = await RawWorker.open({ ...node, workflows });
    expect(await worker.post([], other)).toMatchObject({ status: 204 });
    other.child.kill("SIGKILL");
    expect(await worker.ended).toMatchObject({ Code: "no_leader" });
    await expect(RawWorker.open({ ...node, workflows })).rejects.toMatchObject({ status: 503, code: "no_leader" });
  },
);
