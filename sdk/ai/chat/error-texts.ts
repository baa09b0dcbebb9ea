/**
 * Keeps the errors of tools from the browser, because they can have secrets. The stream `ui` and the model keep them.
 */
import { isOwnText } from "./progress.ts";

/** Options of {@link chatHandler}. */
export interface ChatHandlerOptions {
  /**
   * Returns the text that the page gets for the error of a tool or of its input. The argument has only the message of
   * that error. Without this option, the page gets the text "The tool has failed."
   */
  readonly onError?: ((error: Error) => string) | undefined;
}

/** Replaces the text of an error in a chunk or a part of a message. */
export function withShownError<T extends { readonly type: string }>(
  part: T,
  { onError = () => "The tool has failed." }: ChatHandlerOptions,
): T {
  const { errorText } = part as { readonly errorText?: string };
  const isOfTool = "toolCallId" in part && errorText !== undefined && !isOwnText(errorText);
  return isOfTool ? { ...part, errorText: onError(new Error(errorText)) } : part;
}
