/**
 * A step publishes the words of an answer while a model writes them. One reader follows live, another one continues after a pause.
 */
import { supersedes, type Published } from "slct/client";
import { channel, workflow, type Client } from "slct/sdk";

const model = (topic: string) => ReadableStream.from(`All is well with ${topic}`.split(" "));

const words = channel<string>("words");

export const answer = workflow("answer", { version: 1 }, (p, topic: string) =>
  p.step("ask", async (step) => {
    for await (const word of model(topic)) await step.publish(words, word, { buffered: true });
  }),
);

/** Continues after the values that the reader has, and drops those that a retry has superseded. */
async function read(client: Client, id: string, valid: Published<string>[] = []): Promise<Published<string>[]> {
  const last = valid.at(-1);
  for await (const next of client.subscribe(id, words, last && { from: last.offset + 1, run: last.run }))
    valid = [...valid.filter((earlier) => !supersedes(next, earlier)), next];
  return valid;
}

const textOf = (values: Published<string>[]) => values.map(({ value }) => value).join(" ");

export const workflows = [answer];

export async function* demo(client: Client): AsyncGenerator<string> {
  const { id } = await client.start(answer, "the cluster");
  const all = await read(client, id);
  yield `live: ${textOf(all)}`;
  yield `continued after word 4: ${textOf(await read(client, id, all.slice(0, 4)))}`;
}
