/**
 * Takes: a database slot and 800 tokens, or a timeout. See docs/sdk/limits.md.
 */
import { take, workflow, type Client } from "slct/sdk";

const summarize = (doc: string) => doc.slice(0, 6);

async function createLimits(client: Client): Promise<void> {
  await client.putLimit("db", 5);
  await client.putLimit("tokens", "1000/m");
}

export const summary = workflow("summary", { version: 1 }, async (p, doc: string) => {
  const got = await p.select({ go: p.take("db", { limit: "tokens", weight: 800 }), late: p.after("30s") });
  if (got.tag === "late") return "busy";
  const text = await p.step("summarize", () => summarize(doc));
  p.free(got.value);
  return text;
});

/** A program that is no workflow shares the limit. */
async function summarizeNow(client: Client, doc: string): Promise<string> {
  const got = await client.select({ go: take("db") }, { wait: "30s", lease: "5m" });
  try {
    return summarize(doc);
  } finally {
    await client.free(got.value);
  }
}

export const workflows = [summary];

export async function* demo(client: Client): AsyncGenerator<string> {
  await createLimits(client);
  const run = await client.start(summary, "A long text");
  yield `workflow: ${await run.result()}`;
  yield `client: ${await summarizeNow(client, "A long text")}`;
}
