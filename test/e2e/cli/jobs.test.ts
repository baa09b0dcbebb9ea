/**
 * The questions of docs/sdk/debugging.md, each with the command that helps.
 */
import { expect, test } from "vitest";
import { activity, Failure, implement, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { has, isWaiting, printed, useStage } from "./stage.ts";

const { client, deploy, slct, until } = useStage();
const outputOf = (line: string) => printed(slct(line));

test.concurrent("why is it stuck? A retrying step is named, also without a worker", async () => {
  const refuse = () => Promise.reject(new Error("bank is busy"));
  const pay = workflow("pay", { version: 1 }, (p) => p.step("charge", refuse, { retry: { first: "1h", max: "1h" } }));
  const running = deploy({ workflows: [pay] });
  for (const id of ["1", "2", "3"])
    await until((await client().start(pay, null, { id })).id, (run) => has("retrying")(run) && isWaiting(run));
  await running.stop();
  expect((await outputOf("run why pay/1")).replace(/\d+ min/, "1 h").replace(/:\d+:\d+/, "")).toBe(`pay/1: waiting for T
Step charge has failed once: bank is busy. Next attempt in 1 h (attempt 2 of 10).
 at refuse (test/e2e/cli/jobs.test.ts)
2 other runs of pay are retrying.
If its last attempt fails too, the step fails, and the run may compensate its work.
To try at once: slct run retry --now pay/1
If you have done its work by hand: slct run settle --value VALUE pay/1 charge
Next: slct run ls --type pay --status retrying
`);
  expect(await outputOf("findings --older 0 --prefix pay/1")).toMatch(/retrying T pay\/1 Step charge has failed once/);
});

test.concurrent("what did earlier attempts throw?", async () => {
  const flaky = workflow("flaky", { version: 1 }, (p) =>
    p.step("charge", ({ attempt }) => (attempt < 8 ? Promise.reject(new Error(`error ${attempt}`)) : "paid"), {
      retry: { first: "1ms", max: "1ms", attempts: 8 },
    }),
  );
  deploy({ workflows: [flaky], name: "pay-2" });
  await client()
    .run((await client().start(flaky, null, { id: "1" })).id)
    .result();
  expect(await outputOf("run show flaky/1")).toContain(`
1 step charge done T attempt 8 on pay-2 → "paid"
 attempt 1 failed after T on pay-2: error 1
 attempts 2 to 3 are not kept
 attempt 4 failed after T on pay-2: error 4
 attempt 5 failed after T on pay-2: error 5
 attempt 6 failed after T on pay-2: error 6
 attempt 7 failed after T on pay-2: error 7
`);
});

test.concurrent("is a worker missing?", async () => {
  deploy({ workflows: [5, 6].map((version) => workflow("report", { version }, async () => {})), name: "desk" });
  await outputOf("run start report --id 1 --code-version 7");
  await outputOf("run start forgotten --id 1");
  await until("report/1", has("no_version"));
  await until("forgotten/1", has("no_worker"));
  const findings = await outputOf("findings --older 0");
  expect(findings).toContain("no_version T report/1 No worker has version 7 of report. 1 worker has 5 and 6.\n");
  expect(findings).toContain("no_worker T forgotten/1 No worker polls for forgotten.\n");
  expect(await outputOf("workers --prefix report")).toMatch(/\ndesk\S* active T ago \d report 5, 6\n$/);
  expect(await outputOf("queues --prefix forgotten")).toBe("TYPE PENDING OLDEST RUNNING WORKERS\nforgotten 1 T 0 0\n");
});

test.concurrent("which change broke the replay?", async () => {
  const ship = (step: string) =>
    workflow("ship", { version: 1 }, async (p: RunContext) => {
      await p.step(step, () => 1);
      await p.inbox("picked-up");
    });
  const first = deploy({ workflows: [ship("pack")] });
  await client().start(ship("pack"), null, { id: "1" });
  await until("ship/1", isWaiting);
  await first.stop();
  deploy({ workflows: [ship("wrap")] });
  await client().run("ship/1").tell("picked-up", null);
  await until("ship/1", has("code_changed"));
  const text = await outputOf("run show ship/1");
  expect(text).toMatch(/\n1 step pack done .*\n \^ the code has changed here\n/);
  expect(text).toMatch(/Problem The code has changed at operation 1: [^]*step pack[^]*step wrap[^]*jobs\.test\.ts:\d+/);
});

test.concurrent("where did the time go?", async () => {
  const scan = activity<null, string>("ocr", "scan");
  const storedSignal = workflow("letter", { version: 1 }, (p) => p.call(scan, null, { id: "1" }));
  deploy({ workflows: [storedSignal] });
  await client().start(storedSignal, null, { id: "1" });
  await until("ocr/1", ({ CreatedAt }) => Date.now() - CreatedAt > 200);
  expect(await outputOf("run show letter/1")).toContain("waiting T ocr/1; T in the queue\n No worker polls for ocr.\n");
  deploy({ activities: [implement(scan, () => "Dear Ada")], name: "py-1" });
  await client().run("letter/1").result();
  const folded = await slct("run show letter/1");
  expect(folded.out).toMatch(/\n1 +call +ocr.scan +done .* ocr\/1; [\d.]+ m?s in the queue/);
  expect(folded.out).toMatch(/\nTime +\d+ ms of work, ([2-9]\d\d ms|[\d.]+ s) in queues, /);
  const unfold = /With its children: slct (.*)/.exec(folded.out)?.[1] ?? "";
  expect(await outputOf(unfold)).toMatch(/\n│ start done T in the queue.*\n│ [\d.]+ step scan done T py-1/);
});

test.concurrent("what would a retry repeat?", async () => {
  const invoice = workflow("invoice", { version: 1 }, async (p) => {
    await p.step("reserve", () => 1);
    await p.step("send", () => Promise.reject(new Failure("no address")));
  });
  deploy({ workflows: [invoice] });
  await client().start(invoice, null, { id: "1" });
  const { Version } = await until("invoice/1", ({ Status }) => Status === "failed");
  expect(await outputOf("run retry invoice/1 --dry-run")).toBe(`A retry of invoice/1 runs these again:
 invoice/1 2 step send failed same idempotency key
`);
  expect(await outputOf("run retry invoice/1 --dry-run --from reserve")).toContain(`
 invoice/1 1 step reserve completed new idempotency key
 invoice/1 2 step send failed new idempotency key
`);
  expect(await client().run("invoice/1").get()).toMatchObject({ Version });
});

test.concurrent("did my message arrive?", async () => {
  const claim = workflow("claim", { version: 1 }, async (p: RunContext) => [
    await p.inbox("approve"),
    await p.inbox("pay"),
  ]);
  const boss = workflow("boss", { version: 1 }, (p) => p.run("claim/1").tell("approve", true));
  deploy({ workflows: [claim, boss] });
  await client().start(claim, null, { id: "1" });
  await client()
    .run((await client().start(boss, null, { id: "1" })).id)
    .result();
  expect(await outputOf("run tell claim/1 pya 30")).toBe("claim/1 has the signal in its inbox pya\n");
  await until("claim/1", ({ Now }) => Now.some(({ Name }) => Name === "pay"));
  const text = await outputOf("run show claim/1");
  expect(text).toMatch(/\n1 signal approve received T from boss\/1.* → true\n2 signal pay waiting T\n/);
  expect(text).toContain("\n signal pya unread T → 30\n");
  expect(await outputOf("run why claim/1")).toContain(
    "Its inbox pya has 1 unread signal.\nNext: slct run tell claim/1 pay VALUE\n",
  );
});

test.concurrent("who else waits on this channel?", async () => {
  const crew = workflow("crew", { version: 1 }, (p) => p.recv("jobs"));
  deploy({ workflows: [crew] });
  for (const id of ["a", "b", "c"]) await until((await client().start(crew, null, { id })).id, isWaiting);
  expect(await outputOf("run why crew/b")).toContain(`
Waits to receive from jobs for T, number 2 of 3 in line
 in line: crew/a (T), this one, crew/c (T)
`);
});

test.concurrent("why did this case win?", async () => {
  const order = workflow("order", { version: 1 }, async (p: RunContext) => {
    await p.select({ paid: p.recv("paid"), cancelled: p.recv("withdrawn"), late: p.after("1 day") });
    await p.select({ rated: p.inbox("rate"), late: p.after("1ms") });
  });
  const bank = workflow("bank", { version: 1 }, (p) => p.send("paid", 30));
  deploy({ workflows: [order, bank] });
  await until((await client().start(order, null, { id: "1" })).id, isWaiting);
  await client().start(bank, null, { id: "1" });
  await client().run("order/1").result();
  const text = await outputOf("run show order/1");
  expect(text).toMatch(/\n1 select recv paid won T from bank\/1; lost: recv withdrawn;?\s+the timer had 23 h left/);
  expect(text).toMatch(/\n2 select timer won T lost: signal rate/);
});

test.concurrent("who waits for whom?", async () => {
  const ring = workflow("ring", { version: 1 }, async (p, next: string) => {
    await p.select({ ended: p.run(`ring/${next}`).result() });
  });
  deploy({ workflows: [ring] });
  const start = async (id: string, next: string) => until((await client().start(ring, next, { id })).id, isWaiting);
  for (const [id, next] of ["ab", "bc", "cd"]) await start(id ?? "", next ?? "");
  expect(await outputOf("run why ring/a")).toContain(`
Who waits for whom:
 ring/a waits for the result of ring/b
 ring/b waits for the result of ring/c
`);
  await start("d", "b");
  expect(await outputOf("run why ring/a")).toContain("wait for each other: ring/b → ring/c → ring/d → ring/b\n");
});
