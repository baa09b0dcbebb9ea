/**
 * Queue patterns: each tenant has one export at a time, urgent ones go first, and all share the rate of a mail service.
 * collecting.ts shows debouncing.
 */
import { activity, implement, typed, workflow, type Client } from "slct/sdk";

type Job = { tenant: string; file: string };

const mail = activity<string>("mail", "send", { rate: "2/s", within: "1h" });

export const exporting = workflow(
  "export",
  {
    version: 1,
    concurrency: { key: (job: Job) => job.tenant, limit: 1 },
    timeout: "1 day",
    vars: typed<{ begun: boolean }>(),
  },
  async (p, { tenant, file }: Job) => {
    p.vars.begun = true;
    await p.sleep("1s");
    await p.call(mail, `${tenant}: ${file}`);
  },
);

const sent: string[] = [];
export const workflows = [exporting];
export const activities = [implement(mail, (text) => void sent.push(text))];

export async function* demo(client: Client): AsyncGenerator<string> {
  const first = await client.start(exporting, { tenant: "shop", file: "orders" });
  await first.vars({ until: "begun" });
  const usual = await client.start(exporting, { tenant: "shop", file: "archive" });
  await client.start(exporting, { tenant: "shop", file: "taxes" }, { priority: 10 });
  await usual.result();
  yield* sent;
}
