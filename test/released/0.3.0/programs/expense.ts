/**
 * An expense is paid if somebody approves it in time. The decision comes as a signal.
 */
import type { Client, SlctError } from "slct/client";
import { channel, process as durable } from "slct/sdk";

const approve = channel<{ by: string; yes: boolean }>("approve");

export const expense = durable("expense", { version: 1 }, async (p, amount: number) => {
  p.vars["form"] = await p.step("file", () => `form for ${amount} EUR`);
  const r = await p.select({ decided: p.inbox(approve), late: p.after("3 days") });
  if (r.tag === "late") return "nobody decided";
  if (!r.value.yes) return `refused by ${r.value.by}`;
  return p.step("pay", () => `${amount} EUR paid, approved by ${r.value.by}`);
});

export const processes = [expense];

export async function* demo(client: Client): AsyncGenerator<string> {
  const started = await client.start(expense, 30);
  const { form } = await client.vars<{ form: string }>(started.id, { until: (vars) => vars.form, wait: "10s" });
  await client.tell(started.id, approve, { by: "accounting", yes: true });
  yield `${form}: ${await client.result(started)}`;
  const again = client.tell(started.id, approve, { by: "audit", yes: false });
  yield await again.then(String, (error: SlctError) => `a later decision: ${error.code}`);
}
