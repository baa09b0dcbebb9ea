/**
 * The thread of a host with programs that misbehave. Its heap limit is tested in a process that has one of its own.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { pino } from "pino";
import { Registry } from "prom-client";
import { expect, onTestFinished, test } from "vitest";
import { HostThread } from "../../../src/host/thread.ts";
import { waitFor } from "../harness.ts";

const limits = { memoryBytes: 64 * 2 ** 20, sessionsMax: 1, bodyBytesMax: 1000 };

/** The name of each session says what the thread sees, and a request is code that it runs. */
const source = `
import { getHeapStatistics } from "node:v8";
import { parentPort } from "node:worker_threads";
setInterval(() => parentPort.postMessage({ kind: "counts", counts: { sessions: 1, executions: 0, heldBytes: 0, heapBytes: 0 } }), 100);
parentPort.on("message", ({ kind, call, body }) => {
  if (kind === "post") eval(Buffer.from(body).toString());
  const session = JSON.stringify({ env: process.env, heapMiB: getHeapStatistics().heap_size_limit / 2 ** 20 });
  if (kind === "open") parentPort.postMessage({ kind: "opened", call, session });
});`;
const program = new URL(`data:text/javascript,${encodeURIComponent(source)}`);

test.for([
  { what: "hangs", code: "for (;;);", Code: "internal", hangMs: 1500 },
  { what: "throws", code: "throw new Error('a bug')", Code: "internal", hangMs: 60_000 },
  { what: "exits", code: "process.exit(3)", Code: "internal", hangMs: 60_000 },
  { what: "fills its heap", code: "for (let a; ; ) a = { a }", Code: "overloaded", hangMs: 60_000 },
])("a thread that $what ends its sessions, and is replaced", async ({ code, Code, hangMs }) => {
  const [registry, logger] = [new Registry(), pino({ level: "silent" })];
  const endpoints = () => Promise.resolve([]);
  const thread = new HostThread({ id: "n1", limits, endpoints, logger, registry, program, hangMs });
  onTestFinished(() => thread.stop({ code: "stopped", reason: "" }));
  const written: unknown[] = [];
  const outlet = {
    write: (line: unknown) => Promise.resolve(void written.push(JSON.parse(line as string))),
    end: () => void written.push("the end"),
  };
  const open = () => thread.open({ worker: "w", token: undefined }, Buffer.from("{}"), outlet);
  await expect(thread.post(await open(), undefined, Buffer.from(code))).rejects.toMatchObject({ code: "overloaded" });
  expect(written).toMatchObject([{ Is: "end", Code }, "the end"]);
  expect(await registry.metrics()).toContain("slct_host_restarts_total 1\n");
  expect(JSON.parse(await open())).toHaveProperty("env", {});
});

test("the sessions of a busy thread still get their empty lines", async () => {
  const [registry, logger] = [new Registry(), pino({ level: "silent" })];
  const thread = new HostThread({ id: "n1", limits, endpoints: () => Promise.resolve([]), logger, registry, program });
  onTestFinished(() => thread.stop({ code: "stopped", reason: "" }));
  const written: unknown[] = [];
  const outlet = { write: (line: unknown) => Promise.resolve(void written.push(line)), end: () => undefined };
  const session = await thread.open({ worker: "w", token: undefined }, Buffer.from("{}"), outlet);
  const code = `parentPort.postMessage({ kind: "write", outlet: 1, lines: "first" });
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);`;
  thread.post(session, undefined, Buffer.from(code)).catch(() => undefined);
  await waitFor("an empty line", () => written[1]);
  expect(written).toEqual(["first", "\n"]);
});

test("--max-old-space-size limits the main thread, and not that of the host", async () => {
  const script = `
    import { getHeapStatistics } from "node:v8";
    import { Registry } from "prom-client";
    import { HostThread } from "./dist/src/host/thread.js";
    const [limits, program] = [${JSON.stringify(limits)}, new URL(${JSON.stringify(program)})];
    const thread = new HostThread({ limits, program, endpoints: async () => [], logger: { info() {} }, registry: new Registry() });
    const { heapMiB } = JSON.parse(await thread.open({}, Buffer.from("{}"), {}));
    console.log(JSON.stringify([heapMiB, getHeapStatistics().heap_size_limit / 2 ** 20]));
    process.exit();`;
  const flags = ["--max-old-space-size=1000", "--input-type=module", "-e", script];
  const { stdout } = await promisify(execFile)(process.execPath, flags);
  const [ofHost, ofMain] = JSON.parse(stdout) as [number, number];
  // V8 adds the room for young objects.
  expect(ofHost).toBeLessThan(300);
  expect(ofMain).toBeGreaterThanOrEqual(1000);
});
