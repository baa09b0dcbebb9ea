/** The provider package `@ai-sdk/openai-compatible`, against a local server that speaks its protocol. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { createOpenAICompatible } from "@ai-sdk/openai-compatible";
import { tool } from "ai";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { runAgent } from "../../../sdk/ai.ts";
import { partsOf, started } from "./fixture.ts";

type Reply = (response: ServerResponse) => unknown;

const apiKey = "sk-0123456789secret";
const event = (delta: object, finish_reason?: string) => {
  const usage = finish_reason && { prompt_tokens: 10, completion_tokens: 3, total_tokens: 13 };
  return `data: ${JSON.stringify({ id: "1", model: "m", choices: [{ index: 0, delta, finish_reason }], usage })}\n\n`;
};
const open = (response: ServerResponse) => response.writeHead(200, { "content-type": "text/event-stream" });
const streams =
  (...events: string[]): Reply =>
  (response) =>
    open(response).end(events.join(""));
const says = (content: string) => streams(event({ content }), event({}, "stop"), "data: [DONE]\n\n");
const calls = (json: string) => {
  const call = { index: 0, id: "call_0", type: "function", function: { name: "lookup", arguments: json } };
  return streams(event({ tool_calls: [call] }), event({}, "tool_calls"), "data: [DONE]\n\n");
};
const refuses =
  (status: number, headers = {}): Reply =>
  (response) =>
    response
      .writeHead(status, { "set-cookie": "secret", ...headers })
      .end(JSON.stringify({ error: { message: `no, ${apiKey}` } }));

/** Starts an agent whose provider gives these replies in order. */
async function against(...replies: Reply[]) {
  const requests: { readonly body: string; readonly atMs: number }[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => replies[requests.push({ body, atMs: run.cluster.time.now() }) - 1]?.(response));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  const baseURL = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  const model = createOpenAICompatible({ name: "local", baseURL, apiKey, includeUsage: true })("m");
  const tools = { lookup: tool({ inputSchema: z.object({ id: z.number() }), execute: ({ id }) => `order ${id}` }) };
  const run = await started((p) => runAgent(p, { model, instructions: "a secret prompt", prompt: "hi", tools }));
  const traces = async () =>
    JSON.stringify([
      run.logs,
      await run.client.getState(run.id),
      await run.client.getTimeline(run.id),
      await run.chunks(),
    ]);
  return { ...run, requests, traces };
}

test("429, broken streams and a malformed tool call", async () => {
  const run = await against(
    refuses(429, { "retry-after": "42" }),
    (response) => open(response).write(event({ content: "Cut" }), () => response.destroy()),
    streams(event({ content: "Ended early" })),
    streams(event({ content: "Failed" }), 'data: {"error":{"message":"overloaded"}}\n\n'),
    streams("data: {not json\n\n"),
    calls('{"id": 1'),
    refuses(503),
    calls('{"id": 17}'),
    says("It is on its way."),
  );
  expect(await run.result()).toMatchObject({ text: "It is on its way.", usage: { totalTokens: 39 } });
  const [first, second] = run.requests;
  expect((second?.atMs ?? 0) - (first?.atMs ?? 0)).toBe(42_000);
  expect(run.requests.at(-1)?.body).toMatch(/Invalid input for tool lookup.*order 17/);
  expect(await partsOf(await run.chunks())).toEqual([
    ...["step-start", expect.stringMatching(/^call_0 output-error "Invalid input/) as string],
    ...["step-start", 'call_0 output-available "order 17"', "step-start", "text It is on its way."],
  ]);
  expect(await run.traces()).not.toContain("secret");
});

test.each([
  { after: "900", requests: 5 },
  { after: "0", requests: 66 },
])("Retry-After: $after does not extend the hour of attempts", async ({ after, requests }) => {
  const run = await against(...Array.from({ length: 100 }, () => refuses(503, { "retry-after": after })));
  await run.cluster.advance("2h");
  expect([(await run.client.run(run.id).get()).Status, run.requests.length]).toEqual(["paused", requests]);
});

test.each([400, 401])("%i fails at once, and leaves no secret", async (status) => {
  const printed = vi.spyOn(console, "error");
  onTestFinished(() => printed.mockRestore());
  const run = await against(refuses(status));
  await expect(run.result()).rejects.toMatchObject({ code: String(status) });
  expect([run.requests.length, printed.mock.calls]).toEqual([1, []]);
  expect(await run.traces()).not.toContain("secret");
});

const fails = (error: object) => streams(`data: ${JSON.stringify({ error: { message: "no", ...error } })}\n\n`);

test.each([
  [{ type: "invalid_request_error", code: "context_length_exceeded" }, { refused: true }],
  [{ type: "request_too_large" }, { refused: true }],
  [{ type: "invalid_request_error", code: "model_not_found" }, undefined],
  [{ type: "invalid_request_error", code: "invalid_api_key", message: "your secret" }, undefined],
])("the error %j in a stream is final", async (error, details) => {
  const run = await against(fails(error));
  await expect(run.result()).rejects.toMatchObject({ code: "model", details });
  expect(run.requests).toHaveLength(1);
  expect(await run.traces()).not.toContain("secret");
});

test("a rate limit in a stream is retried, whatever its type says", async () => {
  const run = await against(fails({ type: "invalid_request_error", code: "rate_limit_exceeded" }), says("ok"));
  expect(await run.result()).toMatchObject({ text: "ok" });
});

test("a file that the provider package cannot send counts as refused", async () => {
  const model = createOpenAICompatible({
    name: "local",
    baseURL: "http://127.0.0.1",
    fetch: () => expect.unreachable(),
  })("m");
  const content = [{ type: "file", mediaType: "application/zip", data: "AAAA" } as const];
  const run = await started((p) => runAgent(p, { model, messages: [{ role: "user", content }] }));
  await expect(run.result()).rejects.toMatchObject({ code: "model", details: { refused: true } });
});

test("a cancellation closes the connection", async () => {
  let arrived!: (response: ServerResponse) => void;
  const asked = new Promise<ServerResponse>((resolve) => (arrived = resolve));
  const run = await against((response) => (open(response).write(event({ content: "Well" })), arrived(response)));
  await Promise.all([once(await asked, "close"), run.cancel()]);
  await expect(run.result()).rejects.toMatchObject({ code: "cancelled" });
});
