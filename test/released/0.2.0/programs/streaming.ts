/**
 * A step publishes the words of an answer while a model writes them. One reader follows live, another one joins later.
 */
import type { Client } from "slct/client";
import { channel, process as durable } from "slct/sdk";

const model = (topic: string) => ReadableStream.from(`All is well with ${topic}`.split(" "));

const words = channel<string>("words");

export const answer = durable("answer", { version: 1 }, (p, topic: string) =>
  p.step("ask", async (step) => {
    for await (const word of model(topic)) await step.publish(words, word);
  }),
);

async function read(client: Client, id: string, from: number): Promise<string> {
  const attempts: string[][] = [];
  for await (const { value, attempt } of client.subscribe(id, words, { from })) (attempts[attempt] ??= []).push(value);
  return attempts.at(-1)?.join(" ") ?? "";
}

export const processes = [answer];

export async function* demo(client: Client): AsyncGenerator<string> {
  const { id } = await client.start(answer, "the cluster");
  yield `live: ${await read(client, id, 0)}`;
  yield `from word 4: ${await read(client, id, 4)}`;
}
