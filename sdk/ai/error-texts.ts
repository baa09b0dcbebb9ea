/**
 * Lets a program keep the errors of tools from the browser, because they can have secrets. The stream `ui` and the model keep them.
 */
import { isOwnText } from "./progress.js";

/** Options of {@link chatHandler}. */
export interface ChatHandlerOptions {
  /**
   * Returns the text that the page gets for the error of a tool or of its input. The argument has only the message of
   * that error. Without this option, the page gets that message, as in the AI SDK.
   */
  readonly onError?: ((error: Error) => string) | undefined;
}

/** Takes a chunk or a part of a message. As in the AI SDK, the errors of tools that the provider runs stay. */
export function withShownError<T extends { readonly type: string }>(part: T, { onError }: ChatHandlerOptions): T {
  const { errorText, providerExecuted } = part as { readonly errorText?: string; readonly providerExecuted?: boolean };
  const isOfTool = "toolCallId" in part && errorText !== undefined && !providerExecuted && !isOwnText(errorText);
  return onError && isOfTool ? { ...part, errorText: onError(new Error(errorText)) } : part;
}
