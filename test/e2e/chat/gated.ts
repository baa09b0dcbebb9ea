/**
 * The support agent of the example, whose model and tools tell the test what they do, and wait for it.
 */
import { once } from "node:events";
import { wrapLanguageModel, type Tool } from "ai";
import { supportAgent } from "../../../examples/support/agent.ts";
import { mockModel } from "../../../examples/support/mock.ts";
import { tools } from "../../../examples/support/tools.ts";

/** Gets `model`, each word, `aborted`, and the names of the tools. The agent goes on when it resolves. */
export type Gate = (event: string) => Promise<void>;

export function gatedAgent(gate: Gate) {
  const model = wrapLanguageModel({
    model: mockModel(0),
    middleware: {
      async wrapStream({ doStream, params: { abortSignal } }) {
        let isFinished = false;
        abortSignal?.addEventListener("abort", () => void (isFinished || gate("aborted")));
        await gate("model");
        const { stream } = await doStream();
        const gated = new TransformStream<{ type: string; delta?: string }>({
          async transform(part, out) {
            if (part.delta !== undefined) await gate(`word ${part.delta.trim()}`);
            isFinished = part.type === "finish";
            out.enqueue(part);
          },
        });
        return { stream: stream.pipeThrough(gated) as typeof stream };
      },
    },
  });
  const gatedTools = Object.entries(tools as Record<string, Tool<unknown, unknown>>).map(([name, tool]) => {
    const execute: typeof tool.execute = async (input, call) => {
      await Promise.race([gate(name), ...(call.abortSignal ? [once(call.abortSignal, "abort")] : [])]);
      call.abortSignal?.throwIfAborted();
      return tool.execute?.(input, call);
    };
    return [name, { ...tool, execute }] as const;
  });
  return supportAgent(model, Object.fromEntries(gatedTools));
}
