/**
 * Lets a program keep the errors of tools from the browser, because they can have secrets. The stream `ui` and the model keep them.
 */
import { withoutSecrets } from "./model-errors.js";
import { isOwnText } from "./progress.js";

/** Options of {@link chatHandler}. */
export interface ChatHandlerOptions {
  /**
   * Returns the text that the page gets for the error of a tool or of its input. The argument has only the message of
   * that error. Without this option, the page gets that message, as in the AI SDK, without the secrets that have a
   * known form.
   * @remarks
   * The model always gets the real text. The errors of tools that the provider runs are shown as they are.
   */
  readonly onError?: ((error: Error) => string) | undefined;
}

const cleanMessage = ({ message }: Error): string => withoutSecrets(message);

/**
 * Replaces the text of an error in a chunk or a part of a message. As in the AI SDK, the errors of tools that the
 * provider runs stay.
 */
export function withShownError<T extends { readonly type: string }>(
  part: T,
  { onError = cleanMessage }: ChatHandlerOptions,
): T {
  const { errorText, providerExecuted } = part as { readonly errorText?: string; readonly providerExecuted?: boolean };
  const isOfTool = "toolCallId" in part && errorText !== undefined && !providerExecuted && !isOwnText(errorText);
  return isOfTool ? { ...part, errorText: onError(new Error(errorText)) } : part;
}
