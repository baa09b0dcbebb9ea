/** What `useChat` is without React. */
import { AbstractChat, isToolUIPart, lastAssistantMessageIsCompleteWithApprovalResponses } from "ai";
import type { ChatState, UIMessage } from "ai";
import { DurableChatTransport, type DurableChatTransportOptions } from "../../../sdk/ai/chat.ts";

export class Chat extends AbstractChat<UIMessage> {}

/** What a page does when it loads. */
export async function openPage(
  id: string,
  options: DurableChatTransportOptions,
  { resumes = true, Transport = DurableChatTransport } = {},
) {
  const transport = new Transport(options);
  const state: ChatState<UIMessage> = {
    ...{ status: "ready", error: undefined, messages: await transport.load(id), snapshot: structuredClone },
    pushMessage: (message) => void state.messages.push(message),
    popMessage: () => void state.messages.pop(),
    replaceMessage: (index, message) => void (state.messages[index] = message),
  };
  const sendAutomaticallyWhen = lastAssistantMessageIsCompleteWithApprovalResponses;
  const chat = new Chat({ id, transport, state, sendAutomaticallyWhen });
  if (resumes) await chat.resumeStream();
  return Object.assign(chat, { cancel: () => transport.stop(id), durable: transport });
}

export const partsOf = ({ messages }: Chat) =>
  messages.flatMap(({ parts }) =>
    parts.flatMap((part) =>
      part.type === "text" ? part.text : isToolUIPart(part) ? `${part.type} ${part.state}` : [],
    ),
  );

export const approvalOf = (chat: Chat) => chat.lastMessage?.parts.findLast(isToolUIPart)?.approval?.id ?? "";
