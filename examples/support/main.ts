/**
 * A support agent with a chat page: `npm run example support`. docs/sdk/agents.md explains it.
 *
 * With `worker` or `web` after the name, it runs only that part. Settings: `PORT`, `MODEL` and `MODEL_KEY`.
 */
import { createClient, worker } from "slct/sdk";
import { supportAgent } from "./agent.ts";
import { chooseModel } from "./model.ts";
import { tools } from "./tools.ts";
import { serveChat } from "./web.ts";

export const parts = ["worker", "web"];

export async function main(endpoints: readonly string[], part?: string): Promise<void> {
  const { PORT = "3000", MODEL, MODEL_KEY } = process.env;
  const client = createClient({ endpoints });
  await client.listRuns({ type: "support", limit: 1, timeoutMs: 5000 }).catch((error: Error) => {
    throw new Error(`${error.message}\nThe example needs a cluster: run "npm start" in another terminal.`);
  });
  if (part !== "web") {
    const model = chooseModel(MODEL, MODEL_KEY);
    worker({ workflows: [supportAgent(model, tools)], endpoints });
    console.log(
      `The worker runs with ${MODEL ? model.modelId : "the mock model"}. To crash it: kill -9 ${process.pid}`,
    );
  }
  if (part !== "worker") console.log(`The chat is at ${await serveChat(client, Number(PORT))}`);
}
