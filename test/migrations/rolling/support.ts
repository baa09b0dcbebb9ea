/** The part of the shop with windows, a chat and an activity in Python. */
import { deepStrictEqual } from "node:assert";
import { appendFileSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { jsonSchema, tool, type UIMessage } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import type { Client } from "../../../sdk/client.ts";
import type { WorkerOptions } from "../../../sdk/sdk.ts";
import { poll } from "../../../src/cli/local/cluster-status.ts";
import { call, finish, say, streamOf } from "../../sdk/ai/script.ts";
import { approvalOf, openPage, partsOf } from "../../e2e/chat/open-page.ts";
import { chatSdkOf, type ChatRelease, type Version } from "./builds.ts";
import type { Story } from "./customer.ts";
import { namespace, patience } from "./shop.ts";

type Workflows = ReturnType<typeof workflowsOf>;

const waitMsMax = 120_000;
/** It brings a chat above 4 KiB, from where it is stored as a history. */
const storedSignal = "x".repeat(5000);

export async function openSupport(version: Version, endpoints: readonly string[], dir: string) {
  const sdk = await chatSdkOf(version);
  const client = sdk.createClient({ endpoints, namespace, ...patience });
  const workflows = workflowsOf(sdk, dir);
  return {
    startWorker: (options: Pick<WorkerOptions, "lease" | "grace" | "stopOn">) =>
      sdk.worker({ workflows: Object.values(workflows), client, ...options }),
    stories: [windows(client, workflows), translation(client, workflows, dir), chat(client, sdk)],
  };
}

function workflowsOf(sdk: ChatRelease, dir: string) {
  const effect = (line: string) => (appendFileSync(join(dir, "effects"), `${line}\n`), line);
  const version = 1;
  type Event = { readonly id: string; readonly text: string };

  const insert = sdk.workflow("insert", { version }, (p, events: Event[]) =>
    p.step("insert", () => effect(`insert ${events.map(({ text }) => text).join("")} ${events[0]?.id}`)),
  );
  const index = sdk.workflow("index", { version }, (p, { id }: Event) => p.step("index", () => effect(`index ${id}`)));
  const rows = sdk.batch("rows", insert, { maxSize: 4, maxWait: "1h" });
  const edits = sdk.debounce("edits", index, { quiet: "2s" });

  const translate = sdk.activity<string, string>("python", "translate");
  const ticket = sdk.workflow("ticket", { version }, (p, id: string) => p.call(translate, id));

  const assistant = sdk.workflow("assistant", { version }, async (p, messages: UIMessage[]) => {
    const [, id] = p.info.id.split("/");
    const refund = tool({ inputSchema: jsonSchema<object>({ type: "object" }), execute: () => effect(`refund ${id}`) });
    // The length of a prompt tells the calls apart, and shows that no message is lost.
    const model = new MockLanguageModelV4({
      doStream({ prompt }) {
        effect(`prompt of ${prompt.length} ${id}`);
        const parts =
          prompt.length === 1 ? [call("c", "refund"), finish("tool-calls")] : [...say("Done."), finish("stop")];
        return Promise.resolve({ stream: streamOf(parts) });
      },
    });
    await sdk.runAgent(p, { model, messages, tools: { refund }, toolApproval: { refund: "user-approval" } });
  });
  return { insert, index, rows, edits, ticket, assistant };
}

async function until<T>(what: string, find: () => T | Promise<T>): Promise<NonNullable<T>> {
  const found = await poll(async () => (await find()) || undefined, waitMsMax);
  if (!found) throw new Error(`${what} did not come`);
  return found;
}

/** A batch is half full, and a debounce waits for its quiet time. */
function windows(client: Client, { rows, edits }: Workflows): Story {
  const resultOf = async (prefix: string) =>
    client.run(await until(prefix, async () => (await client.listStates({ prefix })).States[0]?.ID)).result();
  return async (newId) => {
    const id = newId("insert abcd", "index");
    for (const text of "ab") await rows.add(client, id, { id, text });
    await edits.add(client, id, { id, text: "" });
    return async () => {
      for (const text of "cd") await rows.add(client, id, { id, text });
      deepStrictEqual(await resultOf(`insert/${id}/`), `insert abcd ${id}`);
      deepStrictEqual(await resultOf(`index/${id}/`), `index ${id}`);
    };
  };
}

/** The activity is running. */
function translation(client: Client, { ticket }: Workflows, dir: string): Story {
  return async (newId) => {
    const id = newId("translate");
    const run = await client.start(ticket, id, { id });
    await until("the Python worker", () => existsSync(join(dir, `begun-${id}`)));
    return async () => {
      writeFileSync(join(dir, `dictionary-${id}`), "");
      deepStrictEqual(await run.result(), `translated ${id}`);
    };
  };
}

/** A tool waits for its approval. The customer is both the page and the web server. */
function chat(client: Client, { chatHandler, DurableChatTransport: Transport }: ChatRelease): Story {
  const handle = chatHandler(client, "assistant");
  return async (newId) => {
    const id = newId("prompt of 1", "refund", "prompt of 3", "prompt of 5");
    const fetch = (url: string, init: RequestInit) => handle(new Request(url, init), id);
    const page = await openPage(id, { api: "http://127.0.0.1/chat", fetch }, { Transport });
    await page.sendMessage({ text: storedSignal });
    deepStrictEqual([page.error, partsOf(page).at(-1)], [undefined, "tool-refund approval-requested"]);
    return async () => {
      await page.addToolApprovalResponse({ id: approvalOf(page), approved: true });
      await until("the response", () => page.error ?? (page.status === "ready" && partsOf(page).at(-1) === "Done."));
      await page.sendMessage({ text: "Thanks" });
      deepStrictEqual(
        [page.error, ...partsOf(page)],
        [undefined, storedSignal, "tool-refund output-available", "Done.", "Thanks", "Done."],
      );
    };
  };
}
