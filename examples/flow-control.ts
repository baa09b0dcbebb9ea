/**
 * Limits for a service that many tenants share: for each tenant and for all, by tokens, after a 429, and at a full limit.
 * queues.ts shows priorities and time limits.
 */
import { activity, implement, workflow, type Client, type StepContext } from "slct/sdk";

type Report = { tenant: string; pages: number };
type Prompt = { text: string; tokens: number };
type Question = { tenant: string; prompt: Prompt };

export const report = workflow(
  "report",
  { version: 1, concurrency: [{ key: (job: Report) => job.tenant, limit: 2 }, 3] },
  async (p, { tenant, pages }: Report) => {
    await p.sleep(pages * 100);
    return `${tenant}: ${pages} pages`;
  },
);

const tokens = { name: "model", limit: "1000/s", weight: (prompt: Prompt) => prompt.tokens };
export const summarise = activity<Prompt, string>("ai", "summarise", { rate: tokens });
export const translate = activity<Prompt, string>("ai", "translate", { rate: tokens });

const summarising = implement(summarise, async (prompt, step) => {
  const answer = await outside.model(prompt);
  if (answer.status !== 429) return answer.text;
  step.holdQueue(`${answer.retryAfter}s`);
  throw new Error("the model is overloaded");
});

export const indexing = workflow("indexing", { version: 1 }, async (p, { tenant, prompt }: Question) => {
  const ask = async (step: StepContext) => {
    const answer = await outside.model(prompt);
    if (answer.status !== 429) return answer.text;
    step.retryAfter(`${answer.retryAfter}s`);
    throw new Error("the model is overloaded");
  };
  return p.step("ask", ask, { rate: { limit: "10/s", key: tenant }, concurrency: { limit: 20, key: tenant } });
});

const byName = (name: string) => name;

export const sync = workflow("sync", { version: 1, concurrency: { key: byName, limit: 1, full: "drop" } }, (p) =>
  p.sleep("2s"),
);
export const build = workflow("build", { version: 1, concurrency: { key: byName, limit: 1, full: "replace" } }, (p) =>
  p.sleep("2s"),
);

export const outside = {
  /** A stand-in for a model's API. */
  model: ({ text }: Prompt) => Promise.resolve({ status: 200, retryAfter: 0, text: text.slice(0, 7) }),
};

export const workflows = [report, indexing, sync, build];
export const activities = [summarising, implement(translate, async (prompt) => (await outside.model(prompt)).text)];

export async function* demo(client: Client): AsyncGenerator<string> {
  const reported = await client.start(report, { tenant: "shop", pages: 3 });
  yield await reported.result();
  await client.setLimit("report", { concurrency: 10 });
  await client.setLimit("report", { concurrency: 5, key: "shop" });
  for (const { Name, Keyed, Value, Keys } of await client.listLimits())
    if (Name === "report") yield Keyed ? `each tenant ${Value}, the shop ${Keys[0]?.Value ?? Value}` : `all ${Value}`;
  const summary = await client.start(summarise, { text: "A long text", tokens: 600 });
  yield await summary.result();
  for (const job of [sync, build]) {
    const first = await client.start(job, "main");
    const second = await client.start(job, "main");
    for (const run of [first, second])
      yield await run.result().then(
        () => `${job.name}: done`,
        (error: Error) => `${job.name}: ${error.message}`,
      );
  }
}
