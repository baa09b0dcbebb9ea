/**
 * Requests, signals by filter and repairs with the command. Their rules are tested in test/runs and test/sdk.
 */
import { expect, test } from "vitest";
import { z } from "zod";
import { Failure, workflow } from "../../../sdk/sdk.ts";
import { has, isWaiting, printed, useStage } from "./stage.ts";

const { client, deploy, shell, slct, until } = useStage();
const outputOf = (line: string) => printed(slct(line));

/** The command with this verb that `why` suggests. */
async function suggested(id: string, verb: string): Promise<string> {
  return new RegExp(`slct run ${verb} .*`).exec(await outputOf(`run why ${id}`))?.[0] ?? "false";
}

test.concurrent("ask prints the response, and its exit code tells why there is none", async () => {
  const requests = { double: { input: z.number(), output: z.number() } };
  const desk = workflow("desk", { version: 1, requests }, async (p) => {
    for (;;) {
      const asked = await p.select({ double: p.request("double") });
      if (asked.value === 100) await p.sleep("1 day");
      if (asked.value < 0) asked.refuse("it is negative");
      else asked.reply(2 * asked.value);
    }
  });
  deploy({ workflows: [desk] });
  await until((await client().start(desk, null, { id: "1" })).id, isWaiting);
  expect(await printed(shell((await suggested("desk/1", "ask")).replace("VALUE", "4")))).toBe("8\n");
  expect(await slct("run ask desk/1 double -1")).toEqual({ code: 1, out: "", err: "slct: it is negative\n" });
  expect(await slct("run ask desk/1 double x --text")).toMatchObject({ code: 65, out: "" });
  const late = await slct("run ask desk/1 double 100 --wait 100ms");
  expect([late.code, late.err]).toEqual([75, expect.stringContaining("--request-id")]);
  const missed = await slct("run ask desk/1 double 1 --wait 0s");
  expect([missed.code, missed.err]).toEqual([75, expect.not.stringContaining("--request-id")]);
});

test.concurrent("a filter tells each run once, resumes runs, and finds a version", async () => {
  const order = (version: number) => workflow("order", { version }, (p) => p.sleep("1 day"));
  for (const n of [7, 8]) await client().start(order(n), null, { id: `${n}`, labels: { customer: `${n}` } });
  const tell = "run tell --type order --label customer=7 blocked true --request-id r1";
  for (let n = 0; n < 2; n++) expect(await outputOf(tell)).toBe("order/7 is told\n1 run told.\n");
  const { Records } = await client().getTimeline("order/7");
  expect(Records.filter(({ Status }) => Status === "unread")).toMatchObject([{ Name: "blocked", Output: true }]);
  await client().pauseState("order/8");
  expect(await outputOf("run ls --type order --status open --code-version 8 -o name")).toBe("order/8\n");
  expect(await outputOf("run resume --type order --reason fixed")).toBe("order/8 is resumed\n1 run resumed.\n");
  expect(await slct("run resume order/8")).toMatchObject({ code: 1, out: "" });
});

test.concurrent("the repairs that why suggests for a retrying step work, and stand in the timeline", async () => {
  const refuse = () => Promise.reject(new Error("bank is busy"));
  const pay = workflow("pay", { version: 1 }, (p) => p.step("charge", refuse, { retry: { first: "1h", max: "1h" } }));
  deploy({ workflows: [pay] });
  await until((await client().start(pay, null, { id: "1" })).id, has("retrying"));
  await printed(shell(await suggested("pay/1", "retry")));
  await until("pay/1", ({ Problem }) => Problem?.Attempt === 3);
  await printed(shell((await suggested("pay/1", "settle")).replace("VALUE", "7 --reason 'by phone'")));
  expect(await client().run("pay/1").result()).toBe(7);
  expect(await outputOf("run reset pay/1 --from charge --dry-run")).toMatch(/new idempotency key\n[^]*compensat/);
  expect(await outputOf("run fork pay/1 --id 2 --dry-run --force")).toMatch(/^pay\/1 would be forked at its start/);
  await expect(client().run("pay/2").get()).rejects.toMatchObject({ code: "not_found" });
  expect(await slct("run retry --type pay --force")).toMatchObject({ code: 64, out: "" });
  expect(await outputOf("run show pay/1")).toMatch(/^pay\/1 completed[^]*tried now[^]*settled charge: by phone/);
});

test.concurrent("a repair takes --force and --drop-signals", async () => {
  const rental = workflow("rental", { version: 1, signals: { address: z.string() } }, async (p) => {
    await p.step("charge", () => null);
    p.defer(() => p.step("refund", () => null));
    await p.inbox("address");
    await p.step("ship", () => Promise.reject(new Failure("no truck")));
  });
  deploy({ workflows: [rental] });
  await client().start(rental, null, { id: "1" });
  await client().run("rental/1").tell("address", "Main Street");
  await until("rental/1", ({ Status }) => Status === "failed");
  expect(await outputOf("run retry rental/1 --drop-signals --dry-run")).toMatch(/signal address .* would be dropped/);
  for (const verb of ["retry", "reset", "fork"]) {
    const command = `run ${verb} rental/1 --from ship --dry-run`;
    expect((await slct(command)).err).toContain('"force"');
    expect(await outputOf(`${command} --force`)).toMatch(/ship .* new idempotency key\n[^]*may be undone/);
  }
});

test.concurrent("the reset that why suggests for changed code continues the run", async () => {
  const release = (step: string) =>
    workflow("bill", { version: 1, signals: { paid: z.number() } }, async (p) => [
      await p.step(step, () => step),
      await p.inbox("paid"),
    ]);
  const first = deploy({ workflows: [release("tax")] });
  await until((await client().start("bill", null, { id: "1" })).id, isWaiting);
  await first.stop();
  deploy({ workflows: [release("discount")] });
  await client().run("bill/1").tell("paid", 5);
  await until("bill/1", ({ Status }) => Status === "paused");
  await printed(shell((await suggested("bill/1", "reset")).replace(" --dry-run", "")));
  expect(await client().run("bill/1").result()).toEqual(["discount", 5]);
});
