import { createHmac } from "node:crypto";
import type { ServerResponse } from "node:http";
import { afterEach, describe, expect, it } from "vitest";
import { SlctError } from "../../../protocol/errors.ts";
import type { Command } from "../../../select/command.ts";
import type { Outcome } from "../../../select/outcome.ts";
import type { CallbackEnd } from "../../../cluster/callbacks/delivery.ts";
import type { CallbackConfig } from "../../../cluster/config.ts";
import { accepted, failed, deliver, lockUntil, openDispatcher, put, secret } from "./dispatcher-fixture.ts";
import { cleanUp } from "../cleanup.ts";
import { receive, type Responder } from "./receiver.ts";

afterEach(cleanUp);

describe("the result of a call", () => {
  const refusal = (code: "lock_error" | "not_found" | "select_dropped"): Outcome => ({
    ok: false,
    code,
    message: "no",
  });
  it.each<[string, Responder, CallbackEnd, Command[], ((command: Command) => Outcome)?]>([
    ["200 with a state", (_, res) => res.end("{}"), "put", [put("a", "{}")]],
    ["202", (_, res) => res.writeHead(202).end(), "accepted", []],
    ["204", (_, res) => res.writeHead(204).end(), "accepted", []],
    ["410", (_, res) => res.writeHead(410).end(), "gone", [failed("a", "answered 410", 0, true)]],
    ["500", (_, res) => res.writeHead(500).end(), "failed", [failed("a", "answered 500", 100)]],
    [
      "302",
      (_, res) => res.writeHead(302, { location: "/" }).end(),
      "failed",
      [failed("a", "answered 302: redirects are not followed", 100)],
    ],
    [
      "429, come back in 2 s",
      (_, res) => res.writeHead(429, { "retry-after": "2" }).end(),
      "failed",
      [failed("a", "answered 429", 2000)],
    ],
    [
      "503, come back tomorrow",
      (_, res) => res.writeHead(503, { "retry-after": "86400" }).end(),
      "failed",
      [failed("a", "answered 503", 5000)],
    ],
    [
      "200 with nonsense",
      (_, res) => res.end("nonsense"),
      "failed",
      [failed("a", "the returned state is invalid: bad_json: no state in sight", 100)],
    ],
    [
      "a state that the log refuses",
      (_, res) => res.end("{}"),
      "failed",
      [put("a", "{}"), failed("a", "the returned state was refused: select_dropped: no", 100)],
      ({ kind }) => (kind === "put" ? refusal("select_dropped") : accepted),
    ],
    ["a state that came too late", (_, res) => res.end("{}"), "lost", [put("a", "{}")], () => refusal("lock_error")],
    ["a state that was deleted", (_, res) => res.end("{}"), "lost", [put("a", "{}")], () => refusal("not_found")],
  ])("%s", async (_, response, end, commands, decide) => {
    const receiver = await receive(response);
    const fixture = openDispatcher({ slots: 1 }, decide);
    fixture.call(deliver("a", receiver.url));
    expect(fixture.dispatcher.receivers.isFull).toBe(true);
    await fixture.until(() => fixture.rooms() === 1);
    expect(fixture.ends).toEqual([end]);
    expect(fixture.proposed).toEqual(commands);
    expect(fixture.dispatcher.receivers.isFull).toBe(false);
  });

  it("is a failure, without a call, if the address is not allowed", async () => {
    const receiver = await receive((_, response) => response.end("{}"));
    const fixture = openDispatcher({ allow: [] });
    fixture.call(deliver("a", receiver.url));
    fixture.call(deliver("b", "nonsense"));
    await fixture.until(() => fixture.rooms() === 2);
    expect(fixture.proposed.map((one) => one.kind === "callbackFailed" && one.error.split(":")[0])).toEqual([
      "callback_blocked",
      "bad_request",
    ]);
    expect(receiver.connections).toBe(0);
  });

  it("is a failure, without a call, if the receiver may not get the state", async () => {
    const receiver = await receive((_, response) => response.end("{}"));
    const render = () => {
      throw new SlctError("forbidden", "no");
    };
    const fixture = openDispatcher({}, undefined, { render });
    fixture.call(deliver("a", receiver.url));
    await fixture.until(() => fixture.rooms() === 1);
    expect([fixture.proposed, receiver.connections]).toEqual([[failed("a", "not called: forbidden: no", 100)], 0]);
  });

  it("is proposed again while the cluster has no leader and the lease lasts", async () => {
    const receiver = await receive((_, response) => response.end("{}"));
    const outages = [new SlctError("no_leader", ""), new SlctError("timeout", ""), new SlctError("overloaded", "")];
    const fixture = openDispatcher({}, () => outages.shift() ?? accepted);
    fixture.call(deliver("a", receiver.url));
    await fixture.until(() => fixture.rooms() === 1);
    expect(fixture.proposed).toEqual(Array.from({ length: 4 }, () => put("a", "{}")));
    expect(fixture.ends).toEqual(["put"]);
    expect(receiver.calls).toHaveLength(1);
  });

  it("is a failure if it is too large for the log", async () => {
    const receiver = await receive((_, response) => response.end("{}"));
    const fixture = openDispatcher({}, ({ kind }) =>
      kind === "put" ? new SlctError("too_large", "no room") : accepted,
    );
    fixture.call(deliver("a", receiver.url));
    await fixture.until(() => fixture.ends.length === 1);
    expect(fixture.ends).toEqual(["failed"]);
    expect(fixture.proposed).toEqual([
      put("a", "{}"),
      failed("a", "the returned state was refused: too_large: no room", 100),
    ]);
  });

  it("is given up when the lease has ended", async () => {
    const receiver = await receive((_, response) => response.end("{}"));
    let nowMs = 1_000_000;
    const decide = () => {
      nowMs += 60_000;
      return new SlctError("no_leader", "");
    };
    const fixture = openDispatcher({}, decide, { now: () => nowMs });
    fixture.call(deliver("a", receiver.url, { lock: lockUntil("a", 1_060_000) }));
    await fixture.until(() => fixture.rooms() === 1);
    expect(fixture.ends).toEqual(["lost"]);
    expect(fixture.proposed).toHaveLength(1);
  });

  it("many calls at the same time cause no warning about leaks", async () => {
    const warnings: string[] = [];
    const onWarning = ({ name }: Error) => void warnings.push(name);
    process.on("warning", onWarning);
    const open: ServerResponse[] = [];
    const receiver = await receive((_, response) => {
      if (open.push(response) === 20) for (const one of open) one.end("{}");
    });
    const fixture = openDispatcher({ slots: 80 });
    for (let n = 0; n < 20; n++) fixture.call(deliver(`s${n}`, receiver.url));
    await fixture.until(() => fixture.rooms() === 20);
    process.off("warning", onWarning);
    expect(warnings).toEqual([]);
  });

  it.each([true, false])("asks for the state again only if the node has reserved a place: %s", async (isReserved) => {
    const receiver = await receive((_, response) => response.end("{}"));
    const released: string[] = [];
    const fixture = openDispatcher({}, undefined, { reserve: () => isReserved, release: (id) => released.push(id) });
    fixture.call(deliver("a", receiver.url));
    await fixture.until(() => fixture.rooms() === 1);
    const again = isReserved ? { leaseMs: 60_000 } : undefined;
    expect(fixture.proposed).toEqual([{ ...put("a", "{}"), again }]);
    expect(released).toEqual(isReserved ? ["a"] : []);
  });

  it.each<[string, leftMs: number, CallbackEnd, Command[]]>([
    ["is over is not called", 0, "lost", []],
    ["ends soon is released", 100, "givenBack", [{ kind: "unlock", id: "a", lock: "lock-a", delayMs: 0 }]],
    ["is fresh is called", 59_000, "put", [put("a", "{}")]],
  ])("a state whose lease %s, and its place is free again", async (_, leftMs, end, commands) => {
    const receiver = await receive((_, response) => response.end("{}"));
    const fixture = openDispatcher({ slots: 1 }, () => accepted, { now: () => 1_000_000 });
    fixture.call(deliver("a", receiver.url, { lock: lockUntil("a", 1_000_000 + leftMs) }));
    await fixture.until(() => fixture.ends.length === 1);
    expect([fixture.ends, fixture.proposed]).toEqual([[end], commands]);
    expect(receiver.calls).toHaveLength(end === "put" ? 1 : 0);
    expect(fixture.dispatcher.receivers.isFull).toBe(false);
  });
});

describe("the delay after a failure", () => {
  it.each<[attempt: number, random: number, delayMs: number]>([
    [1, 0.5, 100],
    [2, 0.5, 300],
    [3, 0.5, 900],
    [4, 0.5, 2700],
    [5, 0.5, 5000],
    [1000, 0.5, 5000],
    [1, 0, 80],
    [1, 0.999999, 120],
    [5, 0, 4000],
  ])("of attempt %d, drawn %d, is %d ms", async (attempt, random, delayMs) => {
    const receiver = await receive((_, response) => response.writeHead(500).end());
    const fixture = openDispatcher({}, () => accepted, { random: () => random });
    fixture.call(deliver("a", receiver.url, { attempt }));
    await fixture.until(() => fixture.rooms() === 1);
    expect(fixture.proposed).toEqual([failed("a", "answered 500", delayMs)]);
  });
});

describe("a call", () => {
  it("carries the rendered state, signed", async () => {
    const receiver = await receive((_, response) => response.end("{}"));
    const fixture = openDispatcher({}, () => accepted, { now: () => 1_763_683_200_999 });
    fixture.call(deliver("order.17", receiver.url, { version: 12 }));
    await fixture.until(() => fixture.rooms() === 1);
    const [call] = receiver.calls;
    expect(call?.body.toString()).toBe('{"ID":"order.17","Lock":"lock-order.17"}');
    const signed = `order%2E17:12.1763683200.${call?.body.toString()}`;
    expect(call?.headers).toMatchObject({
      "webhook-id": "order%2E17:12",
      "webhook-timestamp": "1763683200",
      "webhook-signature": `v1,${createHmac("sha256", secret).update(signed).digest("base64")}`,
    });
  });

  it("needs a valid configuration", () => {
    const open = (change: Partial<CallbackConfig>) => () => openDispatcher(change);
    expect(open({ secrets: ["whsec_short"] })).toThrow("a webhook secret is");
    expect(open({ allow: ["no such thing"] })).toThrow("not a host name, address or network");
  });
});

describe("a host counts as down", () => {
  async function hostsDownAfterFive(url: string): Promise<number> {
    const fixture = openDispatcher();
    for (let n = 1; n <= 5; n++) {
      fixture.call(deliver(`a${n}`, url));
      await fixture.until(() => fixture.rooms() === n);
    }
    return fixture.dispatcher.receivers.hostsDown;
  }

  it("after five refused connections, but not after five responses with 500", async () => {
    const receiver = await receive((_, response) => response.writeHead(500, { connection: "close" }).end());
    const { url } = receiver;
    expect(await hostsDownAfterFive(url)).toBe(0);
    await receiver.close();
    expect(await hostsDownAfterFive(url)).toBe(1);
  });
});

describe("close", () => {
  const released = (id: string): Command => ({ kind: "unlock", id, lock: `lock-${id}`, delayMs: 0 });

  it("waits for a call that is about to end, and releases a state that is claimed later", async () => {
    const responses: (() => void)[] = [];
    const slow = await receive((_, response) => responses.push(() => response.end("{}")));
    const fixture = openDispatcher();
    fixture.call(deliver("a", slow.url));
    await slow.until(1);
    const closed = fixture.dispatcher.close();
    fixture.call(deliver("b", slow.url));
    responses.shift()?.();
    await closed;
    expect(fixture.proposed).toEqual([released("b"), put("a", "{}")]);
    expect(slow.calls).toHaveLength(1);
  });

  it("aborts a call that does not end, and gives the state back", async () => {
    const hung = await receive(() => undefined);
    const fixture = openDispatcher();
    fixture.call(deliver("a", hung.url));
    await hung.until(1);
    await fixture.dispatcher.close();
    expect(fixture.proposed).toEqual([released("a")]);
    expect(fixture.ends).toEqual(["givenBack"]);
  });
});
