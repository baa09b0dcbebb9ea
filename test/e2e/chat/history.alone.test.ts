/**
 * What later turns of a chat have of the earlier ones, whatever has happened in those, and what a turn costs. The last test
 * prints the figures of docs/internals/benchmarks.md.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { APICallError, tool, type UIMessage } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { activityTool, chatHandler, runAgent, type AgentOptions } from "../../../sdk/ai.ts";
import { createClient, encrypted, type ClientOptions } from "../../../sdk/client.ts";
import { worker, workflow, type WorkerOptions } from "../../../sdk/sdk.ts";
import { call, finish, say, streamOf, type Part } from "../../sdk/ai/script.ts";
import { ProcessCluster, waitFor } from "../harness.ts";
import { approvalOf, openPage, partsOf } from "./open-page.ts";

const values = mkdtempSync(join(tmpdir(), "slct-values-"));
let plain: ProcessCluster;
let withStore: ProcessCluster;
let count = 0;

beforeAll(async () => {
  [plain, withStore] = await Promise.all([
    ProcessCluster.open(1),
    ProcessCluster.open(1, ["--values-to", `file:${values}`]),
  ]);
});
afterAll(async () => {
  await Promise.all([plain?.close(), withStore?.close()]);
  rmSync(values, { recursive: true });
});

interface Setting extends Pick<ClientOptions, "codec" | "fetch"> {
  readonly cluster?: ProcessCluster;
  readonly agent?: Partial<AgentOptions>;
  readonly worker?: Partial<WorkerOptions>;
  /** Whether the model responds to this request with the status 400. */
  readonly refuses?: (request: string) => boolean;
  readonly words?: readonly string[];
  /** A silent call of the model comes first. */
  readonly classifies?: boolean;
}

/** The model calls the tools that a message names after a `!`, all with the same IDs in each turn. */
function app({ cluster = plain, agent, refuses, words = ["Done."], classifies, worker: more, ...own }: Setting = {}) {
  const requests: string[] = [];
  const model = new MockLanguageModelV4({
    doStream({ prompt }) {
      const request = JSON.stringify(prompt);
      requests.push(request);
      if (refuses?.(request))
        throw new APICallError({ message: "no", url: "", requestBodyValues: {}, statusCode: 400 });
      const last = prompt.at(-1);
      const names = last?.role === "user" ? (JSON.stringify(last.content).match(/(?<=!)\w+/g) ?? []) : [];
      const calls: Part[] = names.map((name, n) => call(`call_${n}`, name, name === "malformed" ? '{"n":' : {}));
      const parts = calls.length > 0 ? [...calls, finish("tool-calls")] : [...say(...words), finish("stop")];
      return Promise.resolve({ stream: streamOf(parts) });
    },
  });
  const client = createClient({ endpoints: [cluster.member("n1").api], namespace: `shop${count++}`, ...own });
  const inputs: UIMessage[][] = [];
  const deploy = (version = 1, changed = agent) => {
    const chat = workflow("chat", { version }, async (p, messages: UIMessage[]) => {
      inputs.push(messages);
      if (JSON.stringify(messages.at(-1)).includes("a bug")) throw new TypeError("a bug");
      if (classifies) await runAgent(p, { model, messages, prompt: "Classify this.", silent: true });
      return (await runAgent(p, { model, messages, ...changed })).text;
    });
    const workflows = [chat, ...(more?.workflows ?? [])];
    const running = worker({
      client,
      lease: "30s",
      grace: 0,
      warn: () => undefined,
      ...more,
      workflows,
    });
    onTestFinished(() => running.stop());
    return running;
  };
  const handler = chatHandler(client, "chat");
  const fetch = (url: string, init: RequestInit) => handler(new Request(`http://app${url}`, init), "ada");
  const statuses = async () => (await client.listRuns({ prefix: "chat/ada/" })).Runs.map(({ Status }) => Status);
  const open = (more = {}) => openPage("ada", { fetch, ...more });
  return { client, requests, inputs, deploy, statuses, open, fetch, running: deploy() };
}

const inputSchema = z.object({});
const long = (word: string, length: number) => word.repeat(length / word.length);
const photo = (length: number) => ({
  type: "file" as const,
  mediaType: "image/png",
  url: `data:image/png;base64,${long("UE5H", length)}`,
});

test("later turns give the model what it was told, also after a deployment has removed the tools", async () => {
  const scan = workflow("scan", { version: 1 }, () => Promise.resolve(long("scan", 300_000)));
  const tools = {
    report: tool({
      inputSchema,
      execute: () => ({ rows: long("row ", 300_000) }),
      toModelOutput: ({ output }) => ({ type: "text", value: `${output.rows.length} characters` }),
    }),
    file: tool({ inputSchema, execute: () => long("file", 1_000_000) }),
    scan: activityTool(scan as never, { inputSchema }),
  };
  const { open, requests, running, deploy } = app({ agent: { tools }, worker: { workflows: [scan] } });
  const page = await open();
  await page.sendMessage({ text: "!report !scan !file !file !file !file !file" });
  const told = requests.at(-1)?.slice(0, -1) ?? "";
  expect(told).toContain("300000 characters");
  await running.stop();
  deploy(2, {});
  for (const text of ["And?", "Thanks"]) {
    await page.sendMessage({ text });
    expect(requests.at(-1)?.startsWith(told)).toBe(true);
  }
  expect((await open()).messages).toEqual(page.messages);
});

test.each([
  ["plain", {}],
  ["encrypted", { codec: encrypted(new Uint8Array(32)) }],
])("a photo and a large output are %s large values, which a fork keeps", async (_, codec) => {
  const tools = { file: tool({ inputSchema, execute: () => long("file", 6_000_000) }) };
  const { client, open, requests, running, deploy } = app({ cluster: withStore, agent: { tools }, ...codec });
  const page = await open();
  await page.sendMessage({ text: "Look", files: [photo(5_000_000)] });
  await page.sendMessage({ text: "!file", files: [photo(400_000)] });
  await page.sendMessage({ text: "Thanks" });
  expect([page.error, (requests.at(-1)?.length ?? 0) > 11_400_000]).toEqual([undefined, true]);
  expect((await open()).messages).toEqual(page.messages);
  const [first] = (await client.run("chat/ada/0003").get()).Input as unknown as { parts: never[] }[];
  expect(await client.getValue(first?.parts[0])).toEqual(photo(5_000_000));

  await running.stop();
  const fork = await client.fork("chat/ada/0003");
  for (const turn of [1, 2, 3]) await client.deleteState(`chat/ada/000${turn}`, { force: true });
  const last = requests.at(-1);
  deploy();
  expect(await client.run(fork.id).result()).toBe("Done.");
  expect(requests.at(-1) === last).toBe(true);
});

test("without a store, a photo is refused with the option that it needs, and the chat goes on", async () => {
  const page = await app().open();
  await page.sendMessage({ text: "Look", files: [photo(400_000)] });
  expect(page.error?.message).toContain("--values-to");
  await page.sendMessage({ text: "Hello" });
  expect(partsOf(page).at(-1)).toBe("Done.");
});

test("what the model has refused stays in the chat, and out of later requests", async () => {
  const tools = {
    pay: tool({ inputSchema, execute: () => "paid" }),
    dump: tool({ inputSchema, execute: () => long("poison", 6000) }),
  };
  const { open, requests } = app({ agent: { tools }, refuses: (request) => request.includes("poison") });
  const page = await open();
  for (const text of ["Hello", "poison", "!pay !dump"]) await page.sendMessage({ text });
  expect(page.error).toBeDefined();
  await page.sendMessage({ text: "Are you there?" });
  expect(partsOf(page).at(-1)).toBe("Done.");
  expect(requests.at(-1)).toMatch(/Hello.*!pay.*"paid".*its output is left out/);
  expect(partsOf(await open())).toEqual(partsOf(page));
});

test("a refused short output, a refusal in a silent call and a malformed call stay out of later requests", async () => {
  const tools = { dump: tool({ inputSchema, execute: () => "poison" }) };
  const refuses = (request: string) => request.includes("poison") || request.includes('"input":"');
  const { open, requests } = app({ agent: { tools }, refuses, classifies: true });
  const page = await open();
  for (const text of ["poison", "!malformed", "!dump", "And?"]) await page.sendMessage({ text });
  expect(page.error).toBeDefined();
  await page.sendMessage({ text: "Are you there?" });
  expect(partsOf(page).at(-1)).toBe("Done.");
  expect(requests.at(-1)).toMatch(/!malformed.*"input":\{\}.*!dump.*its output is left out/);
});

test("outputs with very many JSON values reach the page and later turns without a store", async () => {
  const digits = tool({ inputSchema, execute: () => Array.from({ length: 30_000 }, (_, n) => n % 10) });
  const { open, requests } = app({ agent: { tools: { digits } } });
  const page = await open();
  for (const text of ["!digits !digits !digits", "Thanks"]) await page.sendMessage({ text });
  expect([page.error, requests.at(-1)?.split("7,8,9]").length]).toEqual([undefined, 4]);
  expect((await open()).messages).toEqual(page.messages);
});

test("a chat continues after its last turn was reset or deleted, and notices that it has expired", async () => {
  const answer = long("word", 2400);
  const { client, open, inputs } = app({ words: [answer] });
  const first = await open();
  for (const text of ["one", "two", "three", "four"]) await first.sendMessage({ text });
  await client.deleteState("chat/ada/0004", { force: true });
  for (const step of ["model", "start"]) {
    await client.run("chat/ada/0003").reset(step);
    await client.run("chat/ada/0003").result();
  }
  const page = await open();
  await page.sendMessage({ text: "five" });
  expect(partsOf(page)).toEqual(["one", "two", "three", "five"].flatMap((text) => [text, answer]));
  expect(inputs.at(-1)).toEqual(page.messages.slice(0, -1));

  for (const turn of [1, 2, 3, 4]) await client.deleteState(`chat/ada/000${turn}`, { force: true });
  await page.sendMessage({ text: "six" });
  expect(page.error?.message).toContain("Load it again");
  page.messages = [];
  await page.sendMessage({ text: "seven" });
  expect(partsOf(page)).toEqual(["seven", answer]);
});

test("a page that has stopped reading before the first word gets that answer with its next message", async () => {
  const { client, open, fetch: real } = app();
  const fetch = async (url: string, init: RequestInit) => {
    const response = await real(url, init);
    if (typeof init.body === "string" && init.body.includes('"text":"one"')) void page.stop();
    return response;
  };
  const page = await open({ fetch });
  await page.sendMessage({ text: "one" });
  expect(partsOf(page)).toEqual(["one"]);
  await client.run("chat/ada/0001").result();
  await page.sendMessage({ text: "two" });
  expect(partsOf(page)).toEqual(["one", "Done.", "two", "Done."]);
});

test("the next message starts after a bug, and after a deployment that has left an approval without a worker", async () => {
  const agent = { tools: { pay: tool({ inputSchema, execute: () => "paid" }) }, toolApproval: () => "user-approval" };
  const { open, statuses, running, deploy } = app({ agent: agent as never });
  const page = await open();
  await page.sendMessage({ text: "a bug" });
  await page.sendMessage({ text: "!pay" });
  const first = approvalOf(page);
  await running.stop();
  deploy(2);
  await page.sendMessage({ text: "!pay" });
  expect(approvalOf(page)).not.toBe(first);
  await page.addToolApprovalResponse({ id: approvalOf(page), approved: true });
  await waitFor("the answer", () => page.status === "ready" && partsOf(page).at(-1) === "Done.");
  expect(partsOf(page)).toEqual([
    "a bug",
    "!pay",
    "tool-pay output-denied",
    "!pay",
    "tool-pay output-available",
    "Done.",
  ]);
  // The second turn keeps its cancellation until a worker of its version can run its compensations.
  expect(await statuses()).toEqual(["cancelled", "pending", "completed"]);
  deploy(1);
  await waitFor("the end of the second turn", async () => (await statuses())[1] === "cancelled");
});

test("the server follows what a page removes, and refuses a page that has not seen the last turn", async () => {
  const { open, inputs } = app({ words: [long("word", 2000)] });
  const asked = () => inputs.at(-1)?.flatMap(({ role, parts: [part] }) => (role === "user" ? part : []));
  const texts = (...all: string[]) => all.map((text) => ({ type: "text", text }));
  const page = await open();
  for (const text of ["one", "two", "three"]) await page.sendMessage({ text });
  const old = await open();
  page.messages = page.messages.toSpliced(2, 2);
  await page.sendMessage({ text: "four" });
  expect(asked()).toEqual(texts("one", "three", "four"));

  for (const act of [() => old.regenerate(), () => old.sendMessage({ text: "late" })]) {
    await act();
    expect(old.error?.message).toBe("This page does not show the chat as it is now. Load it again.");
  }
  const end = await open();
  end.messages = end.messages.slice(-2);
  await end.sendMessage({ text: "five" });
  expect(asked()).toEqual(texts("one", "three", "four", "five"));

  const emptied = await open();
  emptied.messages = [];
  await emptied.sendMessage({ text: "six" });
  expect(inputs.at(-1)).toHaveLength(1);
});

test.each([true, false])("a page goes on after a post without a response, which has arrived: %s", async (arrives) => {
  const { open, fetch: real, statuses } = app();
  let isDown = false;
  const fetch = async (url: string, init: RequestInit) => {
    const response = isDown && !arrives ? undefined : await real(url, init);
    if (isDown || response === undefined) throw new TypeError("fetch failed");
    return response;
  };
  const page = await open({ fetch, outageMsMax: 0 });
  for (const text of ["one", "lost", "three"]) {
    isDown = text === "lost";
    await page.sendMessage({ text });
  }
  expect([page.error, (await statuses()).length]).toEqual([undefined, arrives ? 3 : 2]);
});

test("turn 200 moves about the bytes of turn 20, and its run has all messages as its input", async () => {
  let bytes = 0;
  const counting = () =>
    new TransformStream<Uint8Array>({ transform: (chunk, out) => ((bytes += chunk.length), out.enqueue(chunk)) });
  const counted: typeof fetch = async (url, init) => {
    bytes += typeof init?.body === "string" ? init.body.length : 0;
    const response = await fetch(url, init);
    return response.body ? new Response(response.body.pipeThrough(counting()), response) : response;
  };
  const words = Array.from({ length: 50 }, () => long("a", 18));
  const { client, open, inputs } = app({ fetch: counted, words });
  const page = await open();
  const moved: number[] = [];
  while (moved.length < 200) {
    bytes = 0;
    await page.sendMessage({ text: long("q", 100) });
    moved.push(bytes);
  }
  for (const turn of [1, 20, 200]) console.log(`turn ${turn}: ${moved[turn - 1]} bytes`);
  const median = (from: number) => moved.slice(from, from + 9).sort((a, b) => a - b)[4] ?? NaN;
  expect(median(191) / median(15)).toBeLessThan(1.3);
  expect(inputs.at(-1)).toEqual(page.messages.slice(0, -1));
  expect((await client.run("chat/ada/0200").get()).Input).toEqual(inputs.at(-1));
}, 240_000);
