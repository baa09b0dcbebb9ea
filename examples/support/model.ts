/**
 * Chooses the model: the mock, or any endpoint that speaks OpenAI's protocol.
 */
import { createOpenAICompatible } from "@ai-sdk/openai-compatible";
import { mockModel } from "./mock.ts";

/** @param setting the base URL, `#` and the name of the model, such as `http://127.0.0.1:11434/v1#llama3.2` */
export function chooseModel(setting: string | undefined, apiKey = "") {
  if (!setting) return mockModel(90);
  const [, baseURL, name] = /^(https?:\/\/[^#]+)#(.+)$/.exec(setting) ?? [];
  if (!baseURL || !name) throw new Error("MODEL must be a URL, # and a name: http://127.0.0.1:11434/v1#llama3.2");
  return createOpenAICompatible({ name: "provider", baseURL, apiKey, includeUsage: true })(name);
}
