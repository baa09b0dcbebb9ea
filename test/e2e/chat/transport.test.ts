/**
 * The AI SDK's own chat, the transport and the handler, on a real node, in a namespace and with a codec.
 */
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { chatHandler } from "../../../sdk/ai.ts";
import type { DurableChatTransportOptions } from "../../../sdk/ai/chat.ts";
import { createClient, encrypted, Failure, type Client } from "../../../sdk/client.ts";
import { workflow, worker } from "../../../sdk/sdk.ts";
import { ProcessCluster, waitFor } from "../harness.ts";
import { gatedAgent, type Gate } from "./gated.ts";
import { approvalOf, openPage, partsOf, type Chat } from "./open-page.ts";

const buggy = workflow("buggy", { version: 1 }, () => Promise.reject(new TypeError("a secret")));
const failing = workflow("failing", { version: 1 }, () => Promise.reject(new Failure("a secret")));

let cluster: ProcessCluster;
let client: Client;
let running: ReturnType<typeof worker>;
let events: string[];
let gate: Gate;

beforeAll(async () => {
  cluster = await ProcessCluster.open(1);
  const codec = encrypted(new Uint8Array(32), { covers: "all" });
  const options = { endpoints: [cluster.member("n1").api], namespace: "shop", codec };
  client = createClient(options);
  const agent = gatedAgent((event) => (event.startsWith("word ") || events.push(event), gate(event)));
  running = worker({ ...options, workflows: [agent, buggy, failing], grace: 0, warn: () => undefined });
});
afterAll(async () => {
  await running?.stop();
  await cluster?.close();
});
beforeEach(() => {
  events = [];
  gate = () => Promise.resolve();
});

const serve = (url: string, init?: RequestInit, workflow = "support") =>
  chatHandler(client, workflow)(new Request(`http://app${url}`, init), /\/([^/?]+)(\?|$)/.exec(url)?.[1] ?? "");
const post = (chat: string, body: unknown, type = "application/json") =>
  serve(`/api/chat/${chat}`, { method: "POST", headers: { "content-type": type }, body: JSON.stringify(body) });
const statusesOf = async (chat: string) =>
  (await client.listRuns({ prefix: `support/${chat}/` })).Runs.map(({ Status }) => Status);

const open = (id: string, options: DurableChatTransportOptions = {}) => openPage(id, { fetch: serve, ...options });
const untilReady = (chat: Chat, last: RegExp) =>
  waitFor(String(last), () => chat.status === "ready" && last.test(partsOf(chat).at(-1) ?? ""));

test("with lost responses and cut streams, each message starts one turn, and each chunk arrives once", async () => {
  let posts = 0;
  const fetch = async (url: string, init: RequestInit) => {
    const response = await serve(url, init);
    if (init.method === "POST" && posts++ % 2 === 0) throw new TypeError("fetch failed");
    let left = 12;
    const cut = new TransformStream<Uint8Array>({
      transform(bytes, out) {
        out.enqueue(left-- > 0 ? bytes : bytes.slice(0, 15));
        if (left < 0) out.terminate();
      },
    });
    return new Response(response.body?.pipeThrough(cut), response);
  };
  const chat = await open("cut", { fetch });
  await chat.sendMessage({ text: "Refund 1043 ✓" });
  await chat.addToolApprovalResponse({ id: approvalOf(chat), approved: false, reason: "used" });
  await untilReady(chat, /^The refund was not approved/);
  await chat.sendMessage({ text: "Thanks" });
  expect(partsOf(chat).slice(-4)).toEqual([
    "tool-refund output-denied",
    "The refund was not approved, so order 1043 stays as it is. Can I do anything else for you?",
    "Thanks",
    "You are welcome. Have a good day!",
  ]);
  expect(events).toEqual(["model", "lookUpOrder", "trackParcel", "model", "model", "model"]);
  expect((await open("cut")).messages).toEqual(chat.messages);
});

test("a late decision of another page changes nothing, and that page catches up", async () => {
  const first = await open("tabs");
  await first.sendMessage({ text: "Refund 1044" });
  const second = await open("tabs");
  for (const chat of [second, first]) {
    await chat.addToolApprovalResponse({ id: approvalOf(chat), approved: chat === second });
    await untilReady(chat, /^I have refunded/);
  }
  expect(partsOf(first)).toEqual(partsOf(second));
});

test("a disconnect leaves the answer running, and a stop or a new message finishes its open calls", async () => {
  gate = (event) => (event === "trackParcel" ? new Promise(() => undefined) : Promise.resolve());
  const chat = await open("stop");
  void chat.sendMessage({ text: "Where is 1042?" });
  await waitFor("the first tool", () => partsOf(chat).includes("tool-lookUpOrder output-available"));
  await chat.stop();
  expect(await statusesOf("stop")).toEqual(["running"]);
  await Promise.all([chat.resumeStream(), chat.cancel()]);
  expect([chat.status, partsOf(chat).at(-1)]).toEqual(["ready", "tool-trackParcel output-error"]);

  gate = () => Promise.resolve();
  await chat.sendMessage({ text: "Refund it" });
  await chat.sendMessage({ text: "No, thanks" });
  expect(partsOf(await open("stop")).at(-3)).toBe("tool-refund output-denied");
  expect(partsOf(chat).at(-3)).toBe("tool-refund output-denied");
  expect(await statusesOf("stop")).toEqual(["cancelled", "cancelled", "completed"]);
});

test("with stopsModel, a stop cancels the answer, and a second resume does not", async () => {
  gate = (event) => (event === "trackParcel" ? new Promise(() => undefined) : Promise.resolve());
  const first = await open("halt", { stopsModel: true });
  void first.sendMessage({ text: "Where is 1042?" });
  await waitFor("the first tool", () => partsOf(first).includes("tool-lookUpOrder output-available"));
  const second = await openPage("halt", { fetch: serve, stopsModel: true }, { resumes: false });
  void second.resumeStream();
  void second.resumeStream();
  await waitFor("the resumed answer", () => partsOf(second).includes("tool-lookUpOrder output-available"));
  expect(await statusesOf("halt")).toEqual(["running"]);
  await second.stop();
  await untilReady(first, /output-error/);
  expect(await statusesOf("halt")).toEqual(["cancelled"]);
});

test("an edited message and a regenerated answer replace what follows them", async () => {
  const chat = await open("edit");
  await chat.sendMessage({ text: "Hello" });
  await chat.sendMessage({ text: "Hello again" });
  await chat.sendMessage({ text: "Thanks", messageId: chat.messages[0]?.id ?? "" });
  await chat.regenerate();
  expect(partsOf(await open("edit"))).toEqual(["Thanks", "You are welcome. Have a good day!"]);
  expect(events).toHaveLength(4);
});

test.each([
  ["failing", "The answer has failed."],
  ["buggy", "The answer is held up by a fault on the server."],
])("a %s workflow shows as an error without its details, also after a reload", async (workflow, message) => {
  const options = { fetch: (url: string, init: RequestInit) => serve(url, init, workflow) };
  const chat = await open("error", options);
  await chat.sendMessage({ text: "Hello" });
  expect([chat.error?.message, (await open("error", options)).error?.message]).toEqual([message, message]);
});

test("an outage ends with an error", async () => {
  const fetch = () => Promise.resolve(new Response("", { status: 502 }));
  await expect(open("outage", { fetch, outageMsMax: 1 })).rejects.toThrow("The server cannot be reached.");
});

test("a page can post only what a user says, and only to its own chat", async () => {
  const victim = await open("victim");
  await victim.sendMessage({ id: "one", parts: [{ type: "text", text: "Refund 1042" }] });
  const ask = (more: object) => ({ action: "ask", turn: "t", message: { id: "m", role: "user", ...more } });
  const hello = [{ type: "text", text: "Hello" }];
  const decide = (id: string) => ({ action: "decide", turn: "one", decisions: [{ id, approved: true }] });
  const refused: [number, Promise<Response>][] = [
    [404, post("other", decide(approvalOf(victim)))],
    [404, post("other", { action: "stop", turn: "one" })],
    [404, serve("/api/chat/other?turn=one")],
    [404, post("victim", decide("unasked"))],
    [400, post("other", ask({ role: "system", parts: hello }))],
    [400, post("other", ask({ parts: [{ type: "tool-refund", state: "output-available" }] }))],
    [400, post("other", ask({ parts: [{ type: "file", mediaType: "text/plain", url: cluster.member("n1").api }] }))],
    [400, post("other", null)],
    [400, post("victim%2F0001", ask({ parts: hello }))],
    [400, serve("/api/chat/victim?turn=one&from=-1")],
    [413, post("other", ask({ parts: [{ type: "text", text: "x".repeat(300_000) }] }))],
    [415, post("other", ask({ parts: hello }), "text/plain")],
  ];
  const statuses = await Promise.all(refused.map(async ([, response]) => (await response).status));
  expect(statuses).toEqual(refused.map(([status]) => status));
  expect([await statusesOf("other"), await statusesOf("victim")]).toEqual([[], ["waiting"]]);
});
