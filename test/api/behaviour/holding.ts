/**
 * Protocol §3: poll, leases, callbacks' face, pause and resume, reading with a wait, listing, deleting.
 */
import { describe, expect, test } from "vitest";
import { pollQueries } from "../rows/bad-requests.ts";
import { expectProblem, http, parked, ready, recv, select, statePath, unique } from "./client.ts";
import type { Body } from "./client.ts";

const uri = "http://127.0.0.1:9/";

const poll = async (prefix: string, query = "") =>
  (await http.get(`/state/poll?prefix=${prefix}${query}`)).body as readonly Body[];

describe("§3 poll", () => {
  test("200 and [] when nothing is pending and wait is left out", async () => {
    const response = await http.get(`/state/poll?prefix=${unique("none")}`);
    expect([response.status, response.text]).toEqual([200, "[]"]);
  });

  test("a wait that ends returns []", async () => {
    expect(await poll(unique("none"), "&wait=0.05")).toEqual([]);
  });

  test("a waiting poll takes the state that becomes pending", async () => {
    const [id, chan] = [unique("woken"), unique("chan")];
    await http.put(id, { Selects: [select("1", recv(chan))], Data: "kept" });
    const polled = poll(id, "&wait=10");
    await http.send(chan, "now", "?wait=10");
    expect(await polled).toMatchObject([
      { ID: id, Status: "running", Data: "kept", Results: [{ Data: "now" }], Attempt: 1 },
    ]);
  });

  test("oldest pending first, max at most, under the prefix only", async () => {
    const prefix = unique("queue");
    for (const n of [3, 1, 2]) await http.put(`${prefix}/${n}`, { Selects: [ready("1")] });
    const two = await poll(`${prefix}/`, "&max=2");
    expect(two.map(({ ID }) => ID)).toEqual([`${prefix}/3`, `${prefix}/1`]);
    expect((await poll(`${prefix}/`)).map(({ ID }) => ID)).toEqual([`${prefix}/2`]);
  });

  test("a state is with one holder at a time", async () => {
    const id = unique("one");
    await http.held(id);
    expect(await poll(id)).toEqual([]);
  });

  test("states with a callback are not polled", async () => {
    const id = unique("called");
    await http.put(id, { Selects: [ready("1")], Callback: { Type: 1, URI: uri } });
    expect(await poll(id)).toEqual([]);
  });

  test("when the lease ends it is pending again, with Attempt + 1 and a new lock", async () => {
    const id = unique("lease");
    await http.put(id, { Selects: [ready("1")] });
    const first = await http.take(id, "&lease=1");
    const second = await http.take(id);
    expect(second.Attempt).toBe(2);
    expect(second.Lock).not.toBe(first.Lock);
  });

  test("Attempt restarts at 1 after a commit", async () => {
    const id = unique("attempt");
    await http.put(id, { Selects: [ready("1")] });
    await http.take(id, "&lease=1");
    const second = await http.take(id);
    await http.put(id, { Lock: second.Lock, Selects: [ready("2")] });
    expect((await http.take(id)).Attempt).toBe(1);
  });

  test("a poller that went away takes nothing with it beyond its lease", async () => {
    const id = unique("gone");
    const leaving = new AbortController();
    const polled = http.get(`/state/poll?prefix=${id}&wait=60&lease=1`, { signal: leaving.signal });
    leaving.abort();
    await expect(polled).rejects.toThrow();
    await http.put(id, { Selects: [ready("1")] });
    expect((await http.take(id)).ID).toBe(id);
  });

  test.each(pollQueries)("P15 numbers out of range are clamped, non-numbers are 400: %s", async (query, status) => {
    const prefix = query.startsWith("prefix") ? "" : `&prefix=${unique("none")}`;
    expect((await http.get(`/state/poll?${query}${prefix}`)).status).toBe(status);
  });
});

describe("§3 lock", () => {
  test("a heartbeat extends the lease; its Details are the next holder's LastDetails", async () => {
    const id = unique("beat");
    const held = await http.held(id);
    const beat = await http.post(`${statePath(id)}/lock`, `{"Lock":"${held.Lock}","For":3600,"Details":{"at": 1.50}}`);
    expect(beat.body).toEqual({ Lock: held.Lock, LockUntil: beat.body.LockUntil });
    expect(beat.body.LockUntil).toBeGreaterThan((held.LockUntil ?? 0) + 3_000_000);
    await http.delete(`${statePath(id)}/lock`, { Lock: held.Lock });
    const { text } = await http.get(`/state/poll?prefix=${id}`);
    expect(text).toContain('"LastDetails":{"at":1.50}');
  });

  test("For is clamped; a text without a unit is 400", async () => {
    const id = unique("for");
    const held = await http.held(id);
    const beat = (For: unknown) => http.post(`${statePath(id)}/lock`, { Lock: held.Lock, For });
    expect((await beat(1e9)).body.LockUntil).toBeLessThanOrEqual(Date.now() + 3_600_000);
    expectProblem(await beat("30"), 400, "bad_request");
  });

  test("without a lock it takes a lease by hand and returns the whole state", async () => {
    const id = unique("hand");
    await http.put(id, { Data: 1, Selects: [parked("1")] });
    const taken = await http.post(`${statePath(id)}/lock`, { For: 60 });
    expect(taken.body).toMatchObject({ ID: id, Data: 1, Status: "running", Selects: [{ ID: "1" }] });
    expect(taken.body.Lock).toBeTypeOf("string");
    expect((await http.put(id, { Lock: taken.body.Lock, Cancel: ["1"] })).body).toMatchObject({ Status: "done" });
  });

  test("Details given with a lease by hand are the next holder's LastDetails", async () => {
    const id = unique("hand");
    await http.put(id, { Selects: [parked("1")] });
    const taken = await http.post(`${statePath(id)}/lock`, { Details: "begun" });
    await http.delete(`${statePath(id)}/lock`, { Lock: taken.body.Lock });
    expect((await http.post(`${statePath(id)}/lock`)).body).toMatchObject({ LastDetails: "begun" });
  });

  test("a lease by hand needs no body, and a state nobody holds", async () => {
    const id = unique("hand");
    await http.put(id, { Selects: [parked("1")] });
    expect((await http.post(`${statePath(id)}/lock`)).status).toBe(200);
    expectProblem(await http.post(`${statePath(id)}/lock`), 409, "lock_error");
  });

  test("a lease by hand on a waiting state ends in waiting", async () => {
    const id = unique("hand");
    await http.put(id, { Selects: [parked("1")] });
    const { body } = await http.post(`${statePath(id)}/lock`, { For: 1 });
    const after = await http.get(`${statePath(id)}?wait=10&after=${body.Version}`);
    expect(after.body).toMatchObject({ Status: "waiting" });
  });

  test("giving the lease back: pending at once, and not an attempt", async () => {
    const id = unique("back");
    const held = await http.held(id);
    const back = await http.delete(`${statePath(id)}/lock`, { Lock: held.Lock });
    expect(back.body).toEqual({ ID: id, Status: "pending", Version: 3 });
    expect((await http.take(id)).Attempt).toBe(1);
  });

  test("releasing it with a delay: not delivered before", async () => {
    const id = unique("delay");
    const held = await http.held(id);
    await http.delete(`${statePath(id)}/lock?delay=0.3`, undefined, { headers: { "Slct-Lock": held.Lock ?? "" } });
    const again = await http.take(id);
    expect(again.UpdatedAt).toBeGreaterThanOrEqual(Number(held.UpdatedAt) + 300);
    await http.delete(`${statePath(id)}/lock?delay=600`, { Lock: again.Lock });
    expect(await poll(id)).toEqual([]);
  });

  test("an old lock is stale", async () => {
    const id = unique("old");
    const held = await http.held(id);
    await http.put(id, { Lock: held.Lock, Selects: [parked("2")] });
    const response = await http.post(`${statePath(id)}/lock`, { Lock: held.Lock });
    expectProblem(response, 409, "lock_error");
    expect(response.body.reason).toBe("stale");
  });
});

describe("§3 callback", () => {
  test("an address that may not be called is 400 callback_blocked at PUT", async () => {
    const Callback = { Type: 1, URI: "http://169.254.169.254/latest" };
    expectProblem(await http.put(unique("ssrf"), { Callback, Selects: [ready("1")] }), 400, "callback_blocked");
    expectProblem(await http.put(unique("ssrf"), { Spawn: [{ ID: unique("s"), Callback }] }), 400, "callback_blocked");
  });

  test("only Type 1 exists", async () => {
    expectProblem(await http.put(unique("type"), { Callback: { Type: 2, URI: uri } }), 400, "bad_request");
  });

  test("the next commit may drop the callback", async () => {
    const id = unique("drop");
    const held = await http.held(id, { Selects: [ready("1"), parked("2")] });
    await http.put(id, { Lock: held.Lock, Callback: { Type: 1, URI: uri }, Selects: [parked("2")] });
    expect((await http.state(id)).Callback).toEqual({ Type: 1, URI: uri });
    const { body } = await http.post(`${statePath(id)}/lock`);
    await http.put(id, { Lock: body.Lock, Selects: [parked("2")] });
    expect(await http.state(id)).not.toHaveProperty("Callback");
  });
});

describe("§2 a state that fails", () => {
  test("it is failed, keeps its data, and can go on", async () => {
    const id = unique("failed");
    const held = await http.held(id, { Data: { n: 1 } });
    expect((await http.patch(id, { Lock: held.Lock, Failed: true, Add: [ready("2")] })).status).toBe(400);
    expect((await http.patch(id, { Lock: held.Lock, Failed: true })).body).toMatchObject({ Status: "failed" });
    const looks = await Promise.all(
      ["ended", "failed", "done"].map((until) => http.get(`${statePath(id)}?until=${until}&wait=9`)),
    );
    expect(looks.map(({ body }) => body.Status)).toEqual(["failed", "failed", "done"]);
    const { body } = await http.post(`${statePath(id)}/lock`);
    expect(body).toMatchObject({ Data: { n: 1 } });
    expect((await http.patch(id, { Lock: body.Lock, Add: [ready("2")] })).body).toMatchObject({ Status: "pending" });
    expect((await http.patch(id, { Lock: (await http.take(id)).Lock })).body).toMatchObject({ Status: "done" });
  });
});

describe("§3 pause and resume", () => {
  test("a paused state is not delivered; its selects stay queued and resolve", async () => {
    const [id, chan] = [unique("paused"), unique("chan")];
    await http.put(id, { Selects: [select("1", recv(chan))] });
    const paused = await http.call("PUT", `${statePath(id)}/pause`, { Reason: "repair" });
    expect(paused.body).toEqual({ ID: id, Status: "paused", Version: 2 });
    expect((await http.send(chan, "v")).status).toBe(200);
    expect(await http.state(id)).toMatchObject({
      Status: "paused",
      PausedReason: "repair",
      Results: [{ Data: "v" }],
    });
    expect(await poll(id)).toEqual([]);
    expect((await http.call("PUT", `${statePath(id)}/resume`)).body).toMatchObject({ Status: "pending" });
    expect((await http.take(id)).Results).toMatchObject([{ Data: "v" }]);
  });

  const from = (uri: string) => ({ Callback: { Type: 1, URI: `http://127.0.0.1:9/${uri}` } });
  /** A waiting state that was paused, with this reason. */
  const pausedWith = async (id: string, uri: string, Reason?: string) => {
    await http.put(id, { Selects: [select("1", recv(unique("chan")))], ...from(uri) });
    await http.call("PUT", `${statePath(id)}/pause`, { Reason });
  };

  test("the callback of a paused state can be corrected, without a lock or with resume", async () => {
    const id = unique("corrected");
    await pausedWith(id, "old");
    expect((await http.call("PATCH", `${statePath(id)}?wait=1`, from("new"))).status).toBe(200);
    expect((await http.patch(id, from("newer"))).body).toMatchObject({ Status: "paused" });
    expect(await http.state(id)).toMatchObject({ Status: "paused", ...from("newer") });
    expect((await http.patch(id, { ...from("newer"), Data: 1 })).status).toBe(409);
    expect((await http.call("PUT", `${statePath(id)}/resume`, from("newest"))).status).toBe(200);
    expect(await http.state(id)).toMatchObject({ Status: "waiting", ...from("newest") });
    expect((await http.call("PUT", `${statePath(id)}/resume`, from("late"))).status).toBe(409);
    expect((await http.patch(id, from("late"))).status).toBe(409);
  });

  test("many can be resumed at once: those that match, in pages", async () => {
    const prefix = unique("many");
    for (let n = 0; n < 5; n++) await pausedWith(`${prefix}-${n}`, n < 4 ? "old/a" : "other", "attempts");
    await pausedWith(`${prefix}-9`, "old/a", "by hand");
    let resumed = 0;
    for (let Cursor: unknown = ""; Cursor !== null;) {
      const wanted = { Prefix: prefix, URI: "http://127.0.0.1:9/old/", Limit: 2, Cursor, ...from("new") };
      const { status, body } = await http.call("POST", "/state/resume", wanted);
      expect(status).toBe(200);
      expect(body.Resumed).toBeLessThanOrEqual(2);
      resumed += body.Resumed ?? 0;
      Cursor = body.Cursor;
    }
    expect(resumed).toBe(4);
    const { body } = await http.get(`/state?prefix=${prefix}&status=paused`);
    expect(body.States?.map(({ ID }) => ID)).toEqual([`${prefix}-4`, `${prefix}-9`]);
    expect(await http.state(`${prefix}-0`)).toMatchObject(from("new"));
    const byHand = { Prefix: prefix, Reason: "by hand" };
    expect((await http.call("POST", "/state/resume", byHand)).body).toMatchObject({ Resumed: 1 });
  });

  test("a running holder may still commit", async () => {
    const id = unique("paused");
    const held = await http.held(id);
    await http.call("PUT", `${statePath(id)}/pause`);
    const response = await http.put(id, { Lock: held.Lock, Selects: [ready("2")] });
    expect(response.body).toMatchObject({ Status: "paused" });
  });

  test("a state has its own AttemptsMax, which stays until it is changed", async () => {
    const id = unique("own-limit");
    const { Lock, AttemptsMax } = await http.held(id, { AttemptsMax: 0 });
    expect(AttemptsMax).toBe(0);
    await http.put(id, { Lock, Selects: [ready("1")] });
    expect(await http.state(id)).toMatchObject({ AttemptsMax: 0 });
    await http.patch(id, { Lock: (await http.take(id)).Lock, AttemptsMax: 1, Add: [ready("1")] });
    await http.take(id, "&lease=1");
    const paused = await http.get(`${statePath(id)}?wait=10&until=paused`);
    expect(paused.body).toMatchObject({ Status: "paused", PausedReason: "attempts", AttemptsMax: 1 });
    expectProblem(await http.put(unique("bad"), { AttemptsMax: -1 }), 400, "bad_request");
  });

  test(
    "delivered too often without being committed: paused; resume resets the attempts",
    { timeout: 60_000 },
    async () => {
      const id = unique("attempts");
      await http.put(id, { Selects: [ready("1")] });
      for (let attempt = 1; attempt <= http.attemptsMax; attempt += 1) {
        expect((await http.take(id, "&wait=10&lease=1")).Attempt).toBe(attempt);
      }
      const paused = await http.get(`${statePath(id)}?wait=10&until=paused`);
      expect(paused.body).toMatchObject({ Status: "paused" });
      expect(paused.body.PausedReason).toBeTypeOf("string");
      await http.call("PUT", `${statePath(id)}/resume`);
      expect((await http.take(id)).Attempt).toBe(1);
    },
  );
});
