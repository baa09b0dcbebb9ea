/**
 * Rows of runs as those see them who start them: schedules, results, events, statuses, and a subscription.
 */
import { describe, expect, test } from "vitest";
import { charge, subscription, unsubscribe } from "../../../examples/subscription.ts";
import { recv } from "../../../sdk/client.ts";
import { Failure, implement, workflow } from "../../../sdk/sdk.ts";
import { cluster, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

describe("from outside", () => {
  test("P19 a run is scheduled under an ID, with a version, for a time", async () => {
    const ran: string[] = [];
    const make = (version: number) =>
      workflow("report", { version }, async (p, what: string) => {
        ran.push(await p.step("write", () => `${what} by ${version} at ${p.now() - begin}`));
      });
    const begin = cluster.time.now();
    const startAt = new Date(begin + 60_000);
    cluster.worker({ workflows: [make(1), make(2)] });
    const first = await cluster.client.start(make(1), "sales", { id: "monday", startAt });
    const again = await cluster.client.start(make(2), "sales", { id: "monday" });
    const later = await cluster.client.start(make(2), "costs", { id: "tuesday", startAt: begin + 120_000 });
    expect([first.created, again.created, later.created, again.id]).toEqual([true, false, true, "report/monday"]);
    await cluster.advance("59s");
    expect(ran).toEqual([]);
    await cluster.advance("1m");
    expect(ran).toEqual(["sales by 1 at 60000"]);
    await cluster.advance("1m");
    expect(ran.at(-1)).toBe("costs by 2 at 120000");
  });

  const patient = workflow("patient", { version: 1 }, async (p, n: number) => {
    p.vars["asked"] = n;
    const word = await p.recv<string>(`words-${n}`);
    if (word === "no") throw new Failure("was told no", { code: "refused", details: { n } });
    return word;
  });

  test("P21 a result is awaited by ID: the value, the failure, or that it cannot be told", async () => {
    cluster.worker({ workflows: [patient] });
    const [first, second, third] = await Promise.all([1, 2, 3].map((n) => cluster.client.start(patient, n)));
    const value = cluster.client.run(first?.id ?? "").result();
    const failure = cluster.client
      .run(second?.id ?? "")
      .result()
      .then(null, (error: unknown) => error);
    await cluster.client.send("words-1", "yes", { wait: "1m" });
    await cluster.client.send("words-2", "no", { wait: "1m" });
    expect(await value).toBe("yes");
    expect(await failure).toMatchObject({ name: "Failure", code: "refused", details: { n: 2 } });
    const late = cluster.client
      .run(third?.id ?? "")
      .result({ wait: "1h" })
      .then(null, (error: unknown) => error);
    await cluster.advance("1h");
    expect(await late).toMatchObject({ name: "SlctError", code: "not_ready" });
    await expect(cluster.client.run("patient/never").result()).rejects.toMatchObject({
      name: "SlctError",
      code: "not_found",
    });
  });

  test("a send or select that nobody meets says which, and how long it has waited", async () => {
    const message = /wait of 0 ms: send approve\. .*longer `wait`/;
    await expect(cluster.client.send("approve", true)).rejects.toMatchObject({ code: "not_ready", message });
    const late = cluster.client.select({ a: recv("a"), b: recv("b") }, { wait: "1s" }).then(null, String);
    await cluster.advance("1s");
    expect(await late).toContain("within the wait of 1s: recv a | recv b.");
  });

  test("P23 events are sent to a run, which awaits one and has a handler for others", async () => {
    const seen: string[] = [];
    const listening = workflow("listening", { version: 1 }, async (p) => {
      void p.go(async (p) => {
        for await (const note of p.range<string>("notes")) await p.step("note", () => void seen.push(note));
      });
      return p.recv<string>("stop");
    });
    cluster.worker({ workflows: [listening] });
    const started = await cluster.client.start(listening, null);
    for (const note of ["a", "b", "c"]) await cluster.client.send("notes", note, { wait: "1m" });
    await cluster.untilQuiescent();
    await cluster.client.send("stop", "enough", { wait: "1m" });
    expect(await started.result()).toBe("enough");
    expect(seen).toEqual(["a", "b", "c"]);
  });

  test("P25 a run has a status, and what happens to it is listed in order", async () => {
    const status = async (id: string) => (await cluster.client.getState(id)).Status;
    const { id } = await cluster.client.start(patient, 1, { id: "1" });
    const statuses = [await status(id)];
    let stop: (() => void) | undefined;
    const busy = workflow("busy", { version: 1 }, (p) =>
      p.step("work", () => new Promise<void>((resolve) => (stop = resolve))),
    );
    cluster.worker({ workflows: [patient, busy] });
    const { id: running } = await cluster.client.start(busy, null);
    await until(() => stop !== undefined);
    statuses.push(await status(running));
    stop?.();
    await cluster.client.run(running).result();
    statuses.push(await status(id));
    await cluster.client.pauseState(id);
    statuses.push(await status(id));
    await cluster.client.resumeState(id);
    await cluster.client.send("words-1", "yes", { wait: "1m" });
    await cluster.client.run(id).result();
    statuses.push(await status(id));
    expect(statuses).toEqual(["pending", "running", "waiting", "paused", "done"]);
    const events = (await cluster.client.listEvents({ prefix: "patient/1" })).filter(({ ID }) => ID === id);
    expect(events.map(({ Type }) => Type)).toEqual(
      ["created", "handed_out", "put_back", "paused", "resumed", "handed_out", "put_back"].map((one) => `state.${one}`),
    );
  });
});

describe("P22 a subscription", () => {
  const terms = { price: 10, trial: "7 days", cycle: "30 days", cycles: 4, credit: 20 };
  /** The customer has no money in these cycles. */
  const start = async (customer: string, poor: readonly number[]) => {
    const amounts: number[] = [];
    const pay = ({ amount }: { amount: number }) => !poor.includes(amounts.push(amount));
    cluster.worker({ workflows: [subscription], activities: [implement(charge, pay)], cached: 0 });
    const started = await cluster.client.start(subscription, { customer, ...terms });
    const vars = () => cluster.client.run(started.id).vars();
    return { amounts, vars, result: () => started.result({ wait: 0 }) };
  };

  test("carries over what is overdue, and shows each cycle", async () => {
    const { amounts, vars, result } = await start("ada", [2]);
    await cluster.advance("6 days");
    expect(await vars()).toEqual({ phase: "trial" });
    await cluster.advance("1 day");
    expect(await vars()).toEqual({ phase: "subscribed", cycle: 1, amount: 10, overdue: 0, paid: 10 });
    await cluster.advance("30 days");
    expect(await vars()).toMatchObject({ cycle: 2, amount: 10, overdue: 10, paid: 10 });
    await cluster.advance("30 days");
    expect(await vars()).toMatchObject({ cycle: 3, amount: 20, overdue: 0, paid: 30 });
    await cluster.advance("60 days");
    expect(await result()).toBe("4 cycles, 40 paid");
    expect(amounts).toEqual([10, 10, 20, 10]);
  });

  test("ends when too much is owed", async () => {
    const poor = await start("bob", [1, 2, 3]);
    await cluster.advance("70 days");
    expect(await poor.result()).toBe("ended, as 30 are owed");
  });

  test("ends when the customer leaves", async () => {
    const leaving = await start("eve", []);
    await cluster.advance("40 days");
    await cluster.client.send(unsubscribe("eve"), true, { wait: "1m" });
    await cluster.untilQuiescent();
    expect(await leaving.result()).toBe("left in cycle 2");
  });
});
