/**
 * The right `signal`, and the sender that a node writes into signals and requests.
 */
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { parseRights, writeRights } from "../../../api/access/tokens.ts";
import { payout } from "../../../examples/collecting.ts";
import { senderText } from "../../../runs/views/senders.ts";
import { createClient, encrypted, typed, worker, workflow } from "../../../sdk/sdk.ts";
import type { ClientOptions } from "../../../sdk/client.ts";
import { TokenFixture } from "../token-fixture.ts";

const api = new TokenFixture();
const ask = api.ask.bind(api);
const clientOf = (token: string, options: Partial<ClientOptions> = {}) =>
  createClient({ endpoints: api.server.url, token, ...options });
beforeEach(() => api.use({ first: "signal *", second: "read payout/ signal payout/", shop: "write *" }));

const audit = workflow(
  "audit",
  { version: 1, signals: { note: typed<unknown>() }, requests: { who: { input: typed<null>(), output: typed() } } },
  async (p) => {
    const note = await p.select({ note: p.inbox("note") });
    const who = await p.request("who");
    who.reply([note.by, who.by]);
  },
);

function work(options: Partial<ClientOptions> = {}): void {
  const running = worker({ workflows: [payout, audit], client: clientOf("shop", options) });
  onTestFinished(() => running.stop());
}

test.each([
  ["signal a/ start b/ read c/", { signal: ["a/"], start: ["b/"], read: ["c/"], write: [] }],
  ["write a/ signal b/", { signal: ["b/"], read: [], write: ["a/"] }],
  ["write a/ signal", { read: [], write: ["a/", "signal"] }],
  ["write %73ignal a/", { read: [], write: ["signal", "a/"] }],
])("the rights %s", (text, expected) => {
  const rights = parseRights(text.split(" "));
  expect(rights).toEqual({ ...expected, metrics: false, admin: false });
  expect(parseRights(writeRights(rights).split(" "))).toEqual(rights);
});

test("a second person must approve, and no claim of a sender counts as one", async () => {
  work();
  const run = await clientOf("shop").start(payout, null, { id: "1" });
  const inbox = "POST /channel/payout%2F1%2F~in%2Fapprove/send";
  for (const again of [1, 2])
    await clientOf("first")
      .run(run.id)
      .tell("approve", null, { headers: { by: `${again}` } });
  expect((await ask("shop", inbox, { Data: { from: "second", value: null } })).status).toBe(200);
  await ask("first", "POST /run/payout%2F1/tell", { Inbox: "approve", Code: { by: "boss" } });
  await clientOf("second").run(run.id).tell("approve", null);
  expect(await run.result()).toEqual(["first", "second"]);
  const { Records } = await clientOf("ops").getTimeline(run.id);
  expect(Records.flatMap((record) => senderText(record) ?? [])).toEqual([
    "by first",
    "by first",
    'from "second", not verified',
    "by first",
    "by second",
  ]);
});

test("every way to a channel refuses the name of another sender", async () => {
  const send = { Op: 2, Chan: "payout/1/~in/approve", Data: { value: null, by: "second" } };
  const Selects = [{ ID: "1", Cases: [send] }];
  const requests: readonly (readonly [string, object])[] = [
    ["POST /channel/payout%2F1%2F~in%2Fapprove/send", { Data: send.Data }],
    ["POST /select", { Cases: [send] }],
    ["PUT /state/helper", { Selects }],
    ["PUT /state/parent", { Spawn: [{ ID: "child", Selects }] }],
    ["PUT /state/payout%2F1", { Send: { Chan: send.Chan, Data: send.Data, Buffer: 1 } }],
  ];
  for (const [request, body] of requests)
    expect((await ask("ops", request, body)).body["detail"], request).toContain("Only a node writes the sender");
});

test.for([undefined, encrypted(new Uint8Array(16))])("a request names its sender too, with codec %#", async (codec) => {
  const options = codec ? { codec } : {};
  work(options);
  const { id } = await clientOf("shop", options).startAndTell(audit, null, "note", 1, { id: "1" });
  expect(await clientOf("first", options).run(id).ask("who", null)).toEqual(["shop", "first"]);
});

test("all else is refused, and an error does not show the run", async () => {
  await ask("shop", "PUT /run/payout%2F1");
  const requests: readonly (readonly [string, object?])[] = [
    ["POST /run/payout%2F2/tell", { Inbox: "a", Start: {} }],
    ["POST /run/slct.schedule%2Fx/tell", { Inbox: "a" }],
    ["PUT /run/payout%2F2"],
    ["POST /run/payout%2F1/cancel"],
    ["POST /run/payout%2F1/terminate"],
    ["GET /run/payout%2F1"],
    ["PATCH /state/payout%2F1", { Amend: true, Data: {} }],
    ["POST /channel/payout%2F1%2F~in%2Fapprove/send", { Data: 1 }],
    ["POST /channel/payout%2F1%2F~in%2Fapprove/recv"],
    ["GET /state/poll?prefix=payout/"],
  ];
  for (const [request, body] of requests) expect((await ask("first", request, body)).status, request).toBe(403);
  expect((await ask("second", "POST /run/audit%2F1/tell", { Inbox: "a", Ahead: true })).status).toBe(403);
  const { body } = await ask("first", "POST /run/payout%2F1/ask?wait=0", { Name: "who" });
  expect(body["detail"]).toBe("payout/1 has not taken the request who in time, so the request has no effect.");
});
