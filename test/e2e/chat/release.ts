/** What a chat needs of the SDK, from today's code or from a release in test/released. */
import { chatHandler, runAgent } from "../../../sdk/ai.js";
import { DurableChatTransport } from "../../../sdk/ai/chat.js";
import { activity, batch, createClient, debounce, process, worker } from "../../../sdk/sdk.js";

export type Release = "0.3.0" | "0.4.0" | "today";

/** 0.3.0 has `workflow` only by the name `process`. */
const today = { activity, batch, chatHandler, createClient, debounce, DurableChatTransport, process, runAgent, worker };

export async function sdkOf(release: Release): Promise<typeof today> {
  if (release === "today") return today;
  // Programs run in dist/, which has no copy of the releases.
  const root = new URL(import.meta.url.includes("/dist/test/") ? "../../../../" : "../../../", import.meta.url);
  return (await import(new URL(`test/released/${release}/build/chat.js`, root).href)) as typeof today;
}
