/**
 * The TypeScript side of python/tests/test_workflow_codec.py. Its arguments are the endpoint, the key in hex, and the secret.
 *
 * As a client it starts, signals and reads a Python run, and prints the result. Then it stays as a worker.
 */
import { activity, createClient, encrypted, Failure, typed, worker, workflow, type Json } from "slct/sdk";

const [endpoints = "", key = "", secret = ""] = process.argv.slice(2);
const codec = encrypted(Buffer.from(key, "hex"));

const requests = { echo: { input: typed<Json>(), output: typed<Json>() } };
const greeter = workflow(
  "greeter",
  { version: 1, signals: { note: typed<Json>() }, requests },
  async (p, input: Json) => {
    const asked = await p.request("echo");
    asked.reply(asked.value);
    const note = await p.inbox("note");
    await p.step("publish", (step) => step.publish("notes", note));
    return [await p.call(activity<Json, Json>("math", "same"), input), note, p.headers];
  },
);
const caller = workflow("caller", { version: 1 }, async (p, input: Json) => {
  const error = await p.call(workflow<Json, never>("failing"), input).then(null, (thrown: Failure) => thrown);
  throw new Failure(error.message, { code: error.code, details: error.details ?? null });
});
worker({ workflows: [greeter, caller], endpoints, codec });

const client = createClient({ endpoints, codec });
const run = await client.start("listener", secret, { headers: { tenant: secret } });
await client.run(run.id).tell("note", secret);
await client.run(run.id).tell("note", secret);
const result = await run.result();
const fork = await client.fork(run.id);
for (const note of [1, 2]) await client.run(fork.id).tell("note", note);
console.log(JSON.stringify([result, (await run.get()).Input, await client.run(fork.id).result()]));
