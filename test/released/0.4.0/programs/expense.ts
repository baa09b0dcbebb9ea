/**
 * An expense is paid if somebody approves it in time. The decision comes as a signal.
 */
import { typed, workflow, type Client, type SlctError } from "slct/sdk";

export const expense = workflow(
  "expense",
  { version: 1, signals: { approve: typed<{ by: string; yes: boolean }>() }, vars: typed<{ form: string }>() },
  async (p, amount: number) => {
    p.vars.form = await p.step("file", () => `form for ${amount} EUR`);
    const r = await p.select({ decided: p.inbox("approve"), late: p.after("3 days") });
    if (r.tag === "late") return "nobody decided";
    if (!r.value.yes) return `refused by ${r.value.by}`;
    return p.step("pay", () => `${amount} EUR paid, approved by ${r.value.by}`);
  },
);

export const workflows = [expense];

export async function* demo(client: Client): AsyncGenerator<string> {
  const run = await client.start(expense, 30);
  const { form } = await run.vars({ until: "form", wait: "10s" });
  await run.tell("approve", { by: "accounting", yes: true });
  yield `${form}: ${await run.result()}`;
  const again = run.tell("approve", { by: "audit", yes: false });
  yield await again.then(String, (error: SlctError) => `a later decision: ${error.code}`);
}
