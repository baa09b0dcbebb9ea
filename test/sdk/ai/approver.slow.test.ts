/** The stream and the timeline name who has approved a call, and the page of a chat does not. */
import { tool, type UIMessage } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { chatHandler, runAgent } from "../../../sdk/ai.ts";
import { createClient, worker, workflow } from "../../../sdk/sdk.ts";
import { TokenFixture } from "../../api/token-fixture.ts";
import { openPage } from "../../e2e/chat/open-page.ts";
import { chunksOf, inboxFor } from "./fixture.ts";
import { call, finish, streamOf } from "./script.ts";

const api = new TokenFixture();

test("a decision by filter has its verified sender", async () => {
  api.use({ desk: "write chat/" });
  const [client, desk] = ["ops", "desk"].map((token) => createClient({ endpoints: api.server.url, token }));
  const stream = streamOf([call("call_0", "refund", {}), finish("tool-calls")]);
  const model = new MockLanguageModelV4({ doStream: { stream } });
  const tools = { refund: tool({ inputSchema: z.object({}), execute: () => "done" }) };
  const chat = workflow("chat", { version: 1 }, async (p, messages: UIMessage[]) => {
    await runAgent(p, { model, tools, messages, stepsMax: 1, toolApproval: { refund: "user-approval" } });
  });
  const running = worker({ workflows: [chat], client: client! });
  onTestFinished(() => running.stop());
  const handler = chatHandler(client!, "chat");
  const fetch = (url: string, init: RequestInit) => handler(new Request(`http://shop${url}`, init), "7");
  await (await openPage("7", { fetch })).sendMessage({ text: "Refund" });

  const id = "chat/7/0001";
  const decision = { Type: "chat", Inbox: await inboxFor(desk!, id, "call_0"), Data: true };
  expect(await api.ask("desk", "POST /run/tell", decision)).toMatchObject({ status: 200 });
  expect(await chunksOf(client!, id)).toContainEqual(expect.objectContaining({ approved: true, by: "desk" }));
  expect((await client!.getTimeline(id)).Records.flatMap(({ By }) => By ?? [])).toEqual(["desk"]);
  const { turn } = (await (await fetch("/api/chat/7", {})).json()) as { turn: string };
  const shown = await (await fetch(`/api/chat/7?turn=${turn}&from=0`, {})).text();
  expect([shown.includes('"approved":true'), shown.includes("desk")]).toEqual([true, false]);
});
