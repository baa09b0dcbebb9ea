/**
 * Keeps track of what is unfinished in an answer, from its chunks: texts, tool calls and approvals. No I/O.
 */
import type { UIMessageChunk } from "ai";

type OpenCall =
  | { readonly state: "input"; readonly toolName: string }
  | { readonly state: "running" | "denied" }
  | { readonly state: "asking"; readonly approvalId: string };

/** An approval request without a response. */
export interface Asking {
  readonly approvalId: string;
  readonly toolCallId: string;
}

export const stopped = "The answer has ended before this call.";
const interrupted = "The answer has ended during this call. It may have had its effect.";

/** Whether this text of an error only says that the answer has ended. */
export const isOwnText = (text: string) => text === stopped || text === interrupted;

export class Progress {
  readonly #texts = new Set<string>();
  readonly #reasonings = new Set<string>();
  readonly #calls = new Map<string, OpenCall>();

  add(chunk: UIMessageChunk): void {
    const { type } = chunk;
    if (type === "text-start") this.#texts.add(chunk.id);
    else if (type === "text-end") this.#texts.delete(chunk.id);
    else if (type === "reasoning-start") this.#reasonings.add(chunk.id);
    else if (type === "reasoning-end") this.#reasonings.delete(chunk.id);
    else if (type === "reset-step") for (const open of [this.#texts, this.#reasonings, this.#calls]) open.clear();
    else if (type === "tool-input-start")
      this.#calls.set(chunk.toolCallId, { state: "input", toolName: chunk.toolName });
    else if (type === "tool-input-available") this.#calls.set(chunk.toolCallId, { state: "running" });
    else if (type === "tool-approval-request")
      this.#calls.set(chunk.toolCallId, { state: "asking", approvalId: chunk.approvalId });
    else if (type === "tool-approval-response") {
      const asked = this.#asking().find(({ approvalId }) => approvalId === chunk.approvalId);
      if (asked) this.#calls.set(asked.toolCallId, { state: chunk.approved ? "running" : "denied" });
    } else if (type === "tool-input-error" || type === "tool-output-error" || type === "tool-output-denied")
      this.#calls.delete(chunk.toolCallId);
    else if (type === "tool-output-available" && chunk.preliminary !== true) this.#calls.delete(chunk.toolCallId);
  }

  /** The open approval requests, if nothing else is unfinished. */
  get blockers(): readonly Asking[] {
    const asking = this.#asking();
    return asking.length === this.#texts.size + this.#reasonings.size + this.#calls.size ? asking : [];
  }

  isRunning(toolCallId: string): boolean {
    return this.#calls.get(toolCallId)?.state === "running";
  }

  /** Chunks that finish all that is open. A model refuses a history in which a tool call has no result. */
  endings(): UIMessageChunk[] {
    return [
      ...[...this.#texts].map((id) => ({ type: "text-end" as const, id })),
      ...[...this.#reasonings].map((id) => ({ type: "reasoning-end" as const, id })),
      ...[...this.#calls].flatMap(([toolCallId, call]) => endingsOf(toolCallId, call)),
    ];
  }

  #asking(): Asking[] {
    return [...this.#calls].flatMap(([toolCallId, call]) =>
      call.state === "asking" ? [{ approvalId: call.approvalId, toolCallId }] : [],
    );
  }
}

function endingsOf(toolCallId: string, call: OpenCall): UIMessageChunk[] {
  const denied = { type: "tool-output-denied", toolCallId } as const;
  switch (call.state) {
    case "input":
      return [{ type: "tool-input-error", toolCallId, toolName: call.toolName, input: {}, errorText: stopped }];
    case "running":
      return [{ type: "tool-output-error", toolCallId, errorText: interrupted }];
    case "asking":
      return [
        { type: "tool-approval-response", approvalId: call.approvalId, approved: false, reason: stopped },
        denied,
      ];
    case "denied":
      return [denied];
  }
}
