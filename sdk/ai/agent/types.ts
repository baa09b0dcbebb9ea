/**
 * What the parts of an agent tell each other, and what the journal keeps of a model call.
 *
 * A {@link ModelAnswer} is stored, so a field that is added to it must be optional.
 */
import type { AssistantModelMessage, FinishReason, Instructions, ModelMessage, ProviderMetadata } from "ai";
import type { Experimental_SandboxSession, StepResult, ToolContent, ToolSet, UIMessage } from "ai";
import type { ContextChange } from "../model/context-change.ts";
import type { MessagesChange } from "../model/messages-change.ts";
import type { AgentOptions, AgentUsage } from "./options.ts";

export type Options = AgentOptions<ToolSet, unknown>;
export type ResponseMessage = StepResult<ToolSet>["response"]["messages"][number];

/** An agent at one of its model calls. */
export interface Round {
  readonly options: Options;
  /** The messages with which the agent has begun. */
  readonly chat: readonly (ModelMessage | UIMessage)[];
  /** The earlier model calls. */
  readonly past: readonly PastRound[];
  /** What `prepareStep` has returned on this worker, by the number of the model call. Only steps use it. */
  readonly live: Map<number, Promise<Live>>;
}

export interface PastRound {
  readonly answer: ModelAnswer;
  /** One outcome for each call of the answer. */
  readonly outcomes: readonly Outcome[];
  /** The messages that this round has added to the chat. */
  readonly messages: readonly ResponseMessage[];
}

/** The result of the step `model`. */
export interface ModelAnswer {
  readonly usage: AgentUsage;
  readonly finishReason: FinishReason;
  readonly content: Exclude<AssistantModelMessage["content"], string>;
  /** Calls that the provider has not answered itself. */
  readonly calls: readonly Call[];
  /** The provider runs a tool whose result comes with a later call. */
  readonly isDeferred?: true;
  /**
   * The model has refused the whole chat, and has answered a request without the parts that may have caused that. Later
   * calls leave them out too.
   */
  readonly lacksSuspects?: true;
  readonly output?: unknown;
  /** This field is set only with `prepareStep`. */
  readonly prepared?: Prepared;
  /** This field is set only with `prepareStep`, which gets it in `steps`. */
  readonly report?: Report;
  /** This field is set only if the agent has more to do. */
  readonly plan?: Plan;
}

/** The options that decide what follows an answer. They are stored with it, so a deployment can change them under open runs. */
export interface Plan {
  /** The most tool calls that execute at a time. */
  readonly width: number;
  /** The time for a person to decide. If this is absent, there is no limit. */
  readonly timeoutMs?: number;
  readonly isLast: boolean;
  /** The last repair of the run before this answer, if it had one. */
  readonly repair?: number;
}

export interface Call {
  readonly toolCallId: string;
  readonly toolName: string;
  readonly input: unknown;
  /** The ID in the stream `ui` and in the name of the inbox. */
  readonly shownId: string;
  /** Why the call cannot run. */
  readonly error?: string;
  /** This field is set if the call needs an approval. Without `approved`, a person decides. */
  readonly approval?: { readonly approved?: boolean; readonly reason?: string };
  /** Set if the provider runs the tool, and waits for an approval with this ID. */
  readonly providerApprovalId?: string;
  /** The ID of the request for approval of such a call. The provider's result names the call, so that keeps its ID. */
  readonly approvalId?: string;
  /** The idempotency key of the failed call that this one repeats. */
  readonly key?: string;
  /** The tool had no code when the model called it. */
  readonly isOpen?: true;
  /** The input as the model has written it, if the tool's schema has to read it again. */
  readonly rawInput?: unknown;
  /** The schema has made an input that JSON cannot hold, so `input` only resembles it. */
  readonly isLossy?: true;
}

/** How a call has ended. */
export interface Outcome {
  /** The parts for the model's next message. */
  readonly parts: ToolContent;
  /** Absent if the call was denied, or the provider runs it. */
  readonly end?: { readonly output: unknown } | { readonly error: string };
  /** The idempotency key of a call that has failed, and may have had its effect. */
  readonly unsureKey?: string;
}

/** What `prepareStep` has changed for the tools of its model call, or for later model calls. */
export interface Prepared {
  readonly instructions?: Instructions;
  readonly messages?: MessagesChange;
  readonly toolsContext?: ContextChange;
  readonly runtimeContext?: ContextChange;
  readonly activeTools?: readonly string[];
  readonly hasSandbox?: true;
}

/** The results of `prepareStep` that are not stored, because they may have secrets or be no JSON. */
export interface Live {
  readonly toolsContext: unknown;
  readonly runtimeContext: unknown;
  readonly sandbox: Experimental_SandboxSession | undefined;
}

/** The fields of a `StepResult` that do not follow from the rest of a {@link ModelAnswer}. */
export interface Report extends Pick<
  StepResult<ToolSet>,
  "callId" | "model" | "rawFinishReason" | "usage" | "performance" | "warnings"
> {
  readonly sources: StepResult<ToolSet>["sources"];
  readonly providerMetadata: ProviderMetadata | undefined;
  readonly response: { readonly id: string; readonly modelId: string; readonly timestamp: string };
}
