/**
 * Reads a large value from the nodes as a stream, and checks its hash.
 */
import { createHash } from "node:crypto";
import type { Upload } from "../../../cluster/object-store/store.ts";
import { parseKey } from "../../../protocol/large-values.ts";
import { isSlctError, SlctError, type CallOptions } from "../../../sdk/client.ts";
import type { Transport } from "../../../sdk/client/http/transport.ts";
import { exits, Stopped, UsageError } from "../errors.ts";

/** The object is not what was uploaded. */
export class DamagedValue extends Stopped {
  constructor() {
    super(exits.data, "the large value is damaged in the store: its hash is wrong");
  }
}

/** The node has begun to send the value each time, and has never finished. */
export class BrokenDownload extends SlctError {
  constructor(cause: unknown) {
    super("unreachable", "the connection broke before the end of the value", { cause });
  }
}

/** The response 503 of a node that has no store, or whose store refuses one value, stays the same. So it is not retried. */
export function isRefusedByStore(error: unknown): boolean {
  const lasting: readonly unknown[] = ["not_configured", "denied", "refused", "bad_url"];
  return isSlctError(error, "no_store") && lasting.includes(error.details["reason"]);
}

export interface DownloadOptions extends Pick<CallOptions, "signal" | "timeoutMs" | "onRetry"> {
  /** `use` is called again if the connection breaks. */
  readonly mayRepeat: boolean;
  /** The maximum number of attempts. The default is 3. */
  readonly downloadsMax?: number;
}

/**
 * @param use gets chunks that end with an error in place of the last one, unless they are the whole value
 * @throws DamagedValue, SlctError, UsageError
 */
export async function download<T>(
  transport: Pick<Transport, "open">,
  key: string,
  { mayRepeat, downloadsMax = 3, ...options }: DownloadOptions,
  use: (value: Upload) => Promise<T>,
): Promise<T> {
  const sha256 = parseKey(key)?.sha256;
  if (sha256 === undefined)
    throw new UsageError("this is not the key of a large value", "slct run show ID lists the keys of a run.");
  for (let tries = 1; ; tries++) {
    const { headers, body } = await transport.open({ ...options, method: "GET", path: `/value/${key}` });
    // `use` may put an error of its own in place of this one.
    let failure: unknown;
    const chunks = checked(body ?? [], sha256, (error) => (failure = error));
    try {
      return await use({ bytes: Number(headers.get("content-length")), sha256, chunks });
    } catch (error) {
      options.signal?.throwIfAborted();
      if (failure === undefined || failure instanceof DamagedValue) throw failure ?? error;
      if (!mayRepeat || tries === downloadsMax) throw new BrokenDownload(failure);
    }
  }
}

async function* checked(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  sha256: string,
  onFailure: (error: unknown) => void,
): AsyncGenerator<Uint8Array> {
  const hash = createHash("sha256");
  let last: Uint8Array | undefined;
  try {
    for await (const chunk of chunks) {
      hash.update(chunk);
      if (last !== undefined) yield last;
      last = chunk;
    }
    if (hash.digest("hex") !== sha256) throw new DamagedValue();
  } catch (error) {
    onFailure(error);
    throw error;
  }
  if (last !== undefined) yield last;
}
