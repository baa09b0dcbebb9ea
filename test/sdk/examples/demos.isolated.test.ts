/**
 * What `npm run example …` plays, played on a test cluster: each demo comes to its end and tells what it should.
 */
import { expect, test } from "vitest";
import type { Example } from "../../../examples/run.ts";
import * as approval from "../../../examples/approval.ts";
import * as asking from "../../../examples/asking.ts";
import * as fanOut from "../../../examples/fan-out.ts";
import * as barrier from "../../../examples/barrier.ts";
import * as broadcast from "../../../examples/broadcast.ts";
import * as collecting from "../../../examples/collecting.ts";
import * as cron from "../../../examples/cron.ts";
import * as delivery from "../../../examples/delivery.ts";
import * as dispatch from "../../../examples/dispatch.ts";
import * as flowControl from "../../../examples/flow-control.ts";
import * as http from "../../../examples/http.ts";
import * as subscription from "../../../examples/subscription.ts";
import * as trip from "../../../examples/trip.ts";
import * as limits from "../../../examples/limits.ts";
import * as payment from "../../../examples/payment.ts";
import * as philosophers from "../../../examples/philosophers.ts";
import * as pizza from "../../../examples/pizza.ts";
import * as pool from "../../../examples/pool.ts";
import * as expense from "../../../examples/expense.ts";
import * as queues from "../../../examples/queues.ts";
import * as refund from "../../../examples/refund.ts";
import * as retry from "../../../examples/retry.ts";
import * as streaming from "../../../examples/streaming.ts";
import * as tracing from "../../../examples/tracing.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

async function play({ workflows, activities = [], interceptors = [], demo }: Example): Promise<string[]> {
  cluster.worker({ workflows, activities, interceptors, newsAfter: 0 });
  const lines: string[] = [];
  const told = async () => {
    for await (const line of demo(cluster.newClient({ interceptors }), [])) lines.push(line);
  };
  await cluster.complete(told());
  return lines;
}

test("asking", async () => {
  expect(await play(asking)).toEqual([
    "INV-7 belongs to licence/7, with 5 seats",
    "full: a licence has at most 10 seats",
    "seat 6",
    "it ends with 6 seats",
  ]);
});

test("broadcast", async () => {
  const [ordered, stopped] = ["ordered for 900 EUR", "stopped: unpaid invoice"];
  expect(await play(broadcast)).toEqual([ordered, ordered, ordered, stopped, stopped, "shipped"]);
  const afterDeletion = await cluster.client.start(broadcast.preorder, "piano");
  await cluster.advance("90 days");
  expect(await afterDeletion.result()).toBe("no launch");
});

test("dispatch", async () => {
  expect(await play(dispatch)).toEqual([
    "ada delivers medicine for parcel/4",
    "bob delivers a piano for parcel/2",
    "cem delivers a letter for parcel/3",
    "a piano: driver/bob by van, tip 20",
    "a letter: driver/cem by bike, tip 0",
    "medicine: driver/ada by van, tip 0",
    "a sofa: cancelled",
  ]);
});

test("fan-out", async () => {
  expect(await play(fanOut)).toEqual(["total: 19900", "600 rows in pages"]);
});

test("http", async () => {
  const lines = await play(http);
  expect(lines.map((line) => line.replace(/account\/[^/]*/, "account/x"))).toEqual([
    'POST /mail/welcome: 200 "two mails to ada@example.org"',
    "POST /account/x/add: 200 5",
    "POST /account/x/add: 200 5",
  ]);
});

test("P22 subscription", async () => {
  expect(await play(subscription)).toEqual([
    "cycle 1: 10 asked, 10 overdue, 0 paid",
    "cycle 2: 20 asked, 0 overdue, 20 paid",
    "cycle 3: 10 asked, 10 overdue, 20 paid",
    "cycle 4: 20 asked, 0 overdue, 40 paid",
    "4 cycles, 40 paid",
  ]);
});

test("F1 trip", async () => {
  expect(await play(trip)).toEqual([
    "2 nights: Have a good trip: flight to Oslo, hotel in Oslo for 2 nights",
    "  success, flight success, hotel success, hostel pending, mail success",
    "5 nights: Have a good trip: flight to Oslo, hostel in Oslo for 5 nights",
    "  success, flight success, hotel failure, hostel success, mail success",
    "30 nights: step_failed: step hostel: no room at the hostel in Oslo",
    "  failure, flight aborted, hotel failure, hostel failure, mail aborted",
    "given back: flight to Oslo",
  ]);
});

test.each<[string, Example, string[]]>([
  [
    "approval",
    approval,
    [
      "ada: please decide: 30 pizzas",
      "ada: reminder 1: 30 pizzas",
      "bob: please decide: 30 pizzas",
      "bob: reminder 1: 30 pizzas",
      "approved by bob",
    ],
  ],
  ["barrier", barrier, ["round 0: nobody went on before all had come", "round 1: nobody went on before all had come"]],
  ["collecting", collecting, ["index doc-17: abc", "insert 1 2 3", "insert 4", "mail nice, thanks", "cart: tea, milk"]],
  [
    "cron",
    cron,
    [
      "1: report for the impatient",
      "2: report for the impatient",
      "3: report for the impatient",
      "nightly: report, planned",
      "often: report, planned",
    ],
  ],
  [
    "delivery",
    delivery,
    [
      "the courier is heard: true",
      "on the way with carl",
      "ramen brought by carl at noon, paid 17",
      "sold_out, refunded 1",
    ],
  ],
  [
    "limits",
    limits,
    ["mutex: at most 1 at once", "semaphore of 3: at most 3 at once", "rate limiter: 5 calls, half a second apart"],
  ],
  ["payment", payment, ["started: true, again: false", "receipt over 30 from ada, after 2 calls, charged 1 time"]],
  [
    "philosophers",
    philosophers,
    [...[0, 1, 2, 3, 4].map((n) => `philosopher ${n} has eaten 3 times`), "neighbours who ate at the same time: 0"],
  ],
  ["expense", expense, ["form for 30 EUR: 30 EUR paid, approved by accounting", "a later decision: ended"]],
  [
    "flow-control",
    flowControl,
    [
      ...["shop: 3 pages", "all 10", "each tenant 2, the shop 5", "A long "],
      ...["sync: done", "sync: it was dropped, because the concurrency limit sync is full"],
      ...["build: a newer run has replaced it", "build: done"],
    ],
  ],
  ["queues", queues, ["shop: orders", "shop: taxes", "shop: archive"]],
  ["refund", refund, ["30 EUR paid back for order 17"]],
  ["retry", retry, ["account A7 is closed", "invoice 1 is paid"]],
  [
    "streaming",
    streaming,
    ["live: All is well with the cluster", "continued after word 4: All is well with the cluster"],
  ],
  [
    "tracing",
    tracing,
    ["for shop", "1 trace: end parcel, end purchase, start purchase, step pack, workflow parcel, workflow purchase"],
  ],
  ["pizza", pizza, ["margherita by carla, paid", "cancelled_by_guest", "no_answer"]],
  ["pool", pool, ["all: 1 4 9 16 25 36", "done by the three: 6"]],
])("%s", async (_, example, lines) => {
  expect(await play(example)).toEqual(lines);
});
