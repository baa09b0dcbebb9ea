/**
 * A scan of several megabytes as the input of a run, and its text as the result of a step: docs/sdk/values.md.
 */
import { readFile } from "node:fs/promises";
import { workflow, type Client } from "slct/sdk";

const recognize = (scan: Uint8Array): string => new TextDecoder().decode(scan);
const summaryOf = (text: string): string => text.slice(0, text.length / 10);

export const summarize = workflow("summarize", { version: 1 }, async (p, scan: Uint8Array) => {
  const text = await p.step("read", () => recognize(scan)); // 10 MB
  return p.step("summarize", () => summaryOf(text));
});

export async function startSummary(client: Client, file: string): Promise<void> {
  await client.start(summarize, new Uint8Array(await readFile(file)), { id: "17" });
}

export async function readSummary(client: Client): Promise<string> {
  const { Output } = await client.run("summarize/17").get();
  const summary = await client.getValue<string>(Output); // a small value is returned as it is
  return summary;
}
