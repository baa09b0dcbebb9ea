/** Sends a request about runs, definitions or limits, where a node executes the verb. */
import { longFingerprint } from "../../../protocol/frozen/fingerprint.ts";
import { isSlctError, SlctError } from "../../values/errors.ts";
import type { Access } from "./access.ts";
import type { MutationOptions } from "../http/request.ts";
import type { Query } from "../../../protocol/http/paths.ts";

interface Content {
  /** The namespace of the client is not added to the names in it. */
  readonly body?: object;
  readonly query?: Query;
  readonly waitMs?: number;
  /** A repair can read and change thousands of runs, and a second attempt would only begin that again. */
  readonly isLong?: boolean;
}

/** A header would refuse or trim some request IDs, so such an ID travels as its fingerprint. */
function withHeaderId(options: MutationOptions): MutationOptions {
  const { requestId } = options;
  if (!requestId || /^[!-~\xa1-\xff](?:[ -~\xa0-\xff]{0,126}[!-~\xa1-\xff])?$/.test(requestId)) return options;
  return { ...options, requestId: longFingerprint(requestId) };
}

/** The warnings and the error have the names that the application uses. */
export async function sendToRun<T extends object>(
  { requester }: Access,
  [method, path]: readonly ["PUT" | "POST" | "PATCH" | "DELETE", string],
  options: MutationOptions & { readonly idempotent?: true },
  content: Content,
): Promise<T> {
  const { namespace } = requester.transport;
  try {
    const out = await requester.call<T>(method, path, withHeaderId(options), {
      ...content,
      body: content.body && JSON.stringify(content.body),
    });
    const { Warnings } = out as { readonly Warnings?: readonly string[] };
    return Warnings ? { ...out, Warnings: Warnings.map((text) => namespace.localText(text)) } : out;
  } catch (error) {
    if (!isSlctError(error) || namespace.localText(error.message) === error.message) throw error;
    const { code, message, status = 409, details } = error;
    throw new SlctError(code, namespace.localText(message), { status, details });
  }
}
