/** A run on a test cluster, and the stream `ui` as the AI SDK reads it. */
import { inspect } from "node:util";
import { readUIMessageStream, type UIMessage, type UIMessageChunk } from "ai";
import { expect, onTestFinished, vi } from "vitest";
import type { Client, Json } from "../../../sdk/client.ts";
import { workflow, type RunContext, type WorkerOptions } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";
import { streamOf } from "./script.ts";

/** Starts `code` as a run that is replayed at every wake-up. The guard must stay silent. */
export async function started<T>(
  code: (p: RunContext) => Promise<T>,
  { largeValues, ...more }: Pick<WorkerOptions, "activities"> & { readonly largeValues?: boolean } = {},
) {
  const cluster = createTestCluster({ alwaysReplay: true, largeValues });
  const { client } = cluster;
  const logs: string[] = [];
  const log = (...line: unknown[]) => void logs.push(inspect(line, { depth: null }));
  onTestFinished(async () => {
    await cluster.close();
    expect(logs.filter((line) => /every replay|not awaited/.test(line))).toEqual([]);
  });
  const agent = workflow("agent", { version: 1 }, code);
  cluster.worker({ workflows: [agent], logger: { debug: log, info: log, warn: log, error: log }, ...more });
  await client.start(agent, null, { id: "1" });
  const id = "agent/1";
  const result = () => cluster.complete(client.run<T>(id).result());
  const chunks = () => Promise.allSettled([result()]).then(() => cluster.complete(chunksOf(client, id)));
  /** Time stands still while a step runs, and a worker looks for a cancellation only after a while. */
  const cancel = () =>
    client
      .run(id)
      .cancel()
      .then(() => void cluster.time.step(cluster.time.now() + 1000));
  const approve = async (call: string, answer: Json = true) =>
    client.run(id).tell(await inboxFor(client, id, call), answer);
  return { cluster, client, id, logs, result, chunks, cancel, approve };
}

/** Waits until the run asks about the call with this ID of the model. */
export function inboxFor(client: Client, id: string, call: string): Promise<string> {
  const find = async () => {
    const { Selects } = await client.getState(id);
    const [inbox] = new RegExp(`approve-${call}-[\\da-f-]{16,}`).exec(JSON.stringify(Selects)) ?? [];
    return inbox ?? Promise.reject(new Error(`${id} does not ask about ${call}`));
  };
  return vi.waitFor(find, { interval: 2, timeout: 20_000 });
}

/** Removes the random parts of the IDs of calls. */
export function withoutSuffixes<T>(value: T): T {
  return JSON.parse(JSON.stringify(value).replace(/-[\da-f]{16}\b/g, "")) as T;
}

/** Reads until the run ends. */
export async function chunksOf(client: Client, id: string): Promise<UIMessageChunk[]> {
  const chunks: UIMessageChunk[] = [];
  for await (const { value } of client.subscribe<UIMessageChunk>(id, "ui")) chunks.push(value);
  return chunks;
}

export async function messageOf(chunks: UIMessageChunk[]): Promise<UIMessage> {
  let last: UIMessage | undefined;
  for await (last of readUIMessageStream({ stream: streamOf(chunks) }));
  return last as UIMessage;
}

/** One line for each part of the message. */
export async function partsOf(chunks: UIMessageChunk[]): Promise<string[]> {
  return (await messageOf(chunks)).parts.map((part) => {
    if ("text" in part) return `${part.type} ${part.text}`;
    if (!("toolCallId" in part)) return part.type;
    const detail = part.errorText ?? part.output ?? part.approval?.reason;
    return `${withoutSuffixes(part.toolCallId)} ${part.state}${detail === undefined ? "" : ` ${JSON.stringify(detail)}`}`;
  });
}
