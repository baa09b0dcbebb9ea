/**
 * Keeps track of what is unfinished in an answer, from its chunks: texts, tool calls and approvals. No I/O.
 */
import type { UIMessageChunk } from "ai";

type OpenCall =
  | { readonly state: "input"; readonly toolName: string }
  | { readonly state: "running" | "denied" | "without code" }
  | { readonly state: "asking"; readonly approvalId: string };

/** An approval request without a response. */
export interface Asking {
  readonly approvalId: string;
  readonly toolCallId: string;
}

export const stopped = "The answer has ended before this call.";
export const withoutCode = "This call was not executed, because its tool has no code on the server.";
const interrupted = "The answer has ended during this call. It may have had its effect.";

/** Whether this text of an error is one of slct, and so has no secret. */
export const isOwnText = (text: string) => [stopped, interrupted, withoutCode].includes(text);

export class Progress {
  readonly #texts = new Set<string>();
  readonly #reasonings = new Set<string>();
  readonly #calls = new Map<string, OpenCall>();
  readonly #withoutCode = new Set<string>();

  /** Notes that an approval will not make this call execute. */
  lacksCode(toolCallId: string): void {
    this.#withoutCode.add(toolCallId);
  }

  add(chunk: UIMessageChunk): void {
    const { type } = chunk;
    if (type === "text-start") this.#texts.add(chunk.id);
    else if (type === "text-end") this.#texts.delete(chunk.id);
    else if (type === "reasoning-start") this.#reasonings.add(chunk.id);
    else if (type === "reasoning-end") this.#reasonings.delete(chunk.id);
    else if (type === "reset-step")
      for (const open of [this.#texts, this.#reasonings, this.#calls, this.#withoutCode]) open.clear();
    else if (type === "tool-input-start")
      this.#calls.set(chunk.toolCallId, { state: "input", toolName: chunk.toolName });
    else if (type === "tool-input-available") this.#calls.set(chunk.toolCallId, { state: "running" });
    else if (type === "tool-approval-request")
      this.#calls.set(chunk.toolCallId, { state: "asking", approvalId: chunk.approvalId });
    else if (type === "tool-approval-response") {
      const asked = this.#asking().find(({ approvalId }) => approvalId === chunk.approvalId);
      const approved = asked && this.#withoutCode.has(asked.toolCallId) ? "without code" : "running";
      if (asked) this.#calls.set(asked.toolCallId, { state: chunk.approved ? approved : "denied" });
    } else if (type === "tool-input-error" || type === "tool-output-error" || type === "tool-output-denied")
      this.#calls.delete(chunk.toolCallId);
    else if (type === "tool-output-available" && chunk.preliminary !== true) this.#calls.delete(chunk.toolCallId);
  }

  /** The open approval requests, if nothing else is unfinished. */
  get blockers(): readonly Asking[] {
    const asking = this.#asking();
    const isBusy = [...this.#calls.values()].some(({ state }) => state !== "asking" && state !== "without code");
    return isBusy || this.#texts.size + this.#reasonings.size > 0 ? [] : asking;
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
    case "without code":
      return [{ type: "tool-output-error", toolCallId, errorText: withoutCode }];
    case "asking":
      return [
        { type: "tool-approval-response", approvalId: call.approvalId, approved: false, reason: stopped },
        denied,
      ];
    case "denied":
      return [denied];
  }
}
