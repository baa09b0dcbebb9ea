/**
 * `slct/embedded`: a program gets a node of its own, with no server to start. The manual: docs/embedded.md.
 *
 * This file and its imports run inside the user's program, and may be bundled with it. So they load no code of the node.
 */
// The declarations bring this library, so that a project without it compiles too.
/// <reference lib="esnext.disposable" preserve="true" />
import { resolve } from "node:path";
import { createClient, type Client, type ClientOptions, type RetryOptions } from "../../sdk/client.ts";
import { moveClient } from "../../sdk/client/http/target.ts";
import { attach } from "./attachment.ts";
import { defaultDir } from "./folder.ts";
import { reviewHolds } from "./restored.ts";
import { settingsOf, type NodeOptions } from "./settings.ts";

export type { NodeOptions } from "./settings.ts";

/** Options of {@link embed}. All options of a node are valid too, in camel case: `backupTo` is `--backup-to`. */
export interface EmbedOptions extends NodeOptions {
  /**
   * The folder of the node's data. It must be new, empty, or that of an embedded node, and it gets its own
   * `.gitignore`. Default: `.slct-data` in the working directory.
   */
  readonly dir?: string | undefined;
  /**
   * A folder that was restored from a backup begins held, so its runs get no worker. With `true`, `embed` ends that hold, and
   * steps that the backup lacks run again at once. Otherwise it warns, and names the command that ends the hold.
   */
  readonly release?: boolean | undefined;
  /** Options of the client, such as `codec` and `namespace`. */
  readonly client?: Omit<ClientOptions, "endpoints" | "token" | "tokenFile"> | undefined;
}

/** A running node, and a client for it. */
export interface Embedded {
  /** A client that follows the node through restarts, even to another port. */
  readonly client: Client;
  /**
   * The current base URL of the node, for other clients. Prefer `client`, because only it notices when the node has
   * stopped and another process has taken the port.
   */
  readonly endpoint: string;
  /** The token for other clients. It has all rights. */
  readonly token: string;
  /**
   * Stops the node in order, unless another program or another call of `embed` still uses it. Stop your workers first.
   * `await using` calls it. Without this call the node stops 10 seconds after the program.
   */
  readonly close: () => Promise<void>;
  /** Calls `close`, for `await using node = await embed(…)`. A worker that is declared after the node stops before it. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Finds the node of a folder, or starts it as a child process. A running node with other options, key files or
 * credentials, or from another installation, is replaced. A call without options of a node takes the running one as it
 * is.
 * ```ts
 * const { client } = await embed({ dir: ".slct-data" });
 * worker({ workflows: [order], client });
 * ```
 * @remarks
 * The node listens on 127.0.0.1, at a free port that it keeps if it can. It refuses options for clusters. Callbacks are
 * off until you give `callbackSecrets`. The node gets the environment of the program, without `SLCT_*` and
 * `NODE_OPTIONS`, and rotates its `node.log` at 4 MiB. `embed` waits at most 60 seconds for it.
 *
 * - Give all programs the same options, or none. Otherwise the node restarts with those of the newest program, and the
 *   others restore theirs 10 seconds after its end.
 * - The folder remembers `backupTo`, `backupKeyFile` and `valuesTo`, and a `retentionMs`, `backupKeep` or `valuesKeep`
 *   above the default. With another `valuesTo`, the node copies its large values. To change a key file or the
 *   credentials of a bucket, restart the program that names them.
 * - A new folder does not start next to the backup of another one, and a copy of a folder does not write to the backup
 *   of its original.
 * - All programs of a folder must run as the same user, who can read the token in `endpoint.json`.
 * @throws SlctError `bad_request` — an option is wrong, or the folder has other data
 * @throws SlctError `unreachable` — the node cannot start; the message has its last line
 */
export async function embed(options: EmbedOptions = {}): Promise<Embedded> {
  const { dir = defaultDir, client: clientOptions, release, ...nodeOptions } = options;
  const use = await attach(dir, settingsOf(nodeOptions));
  try {
    const onRetry: RetryOptions["onRetry"] = (error) => {
      use.lookAgain();
      clientOptions?.retry?.onRetry?.(error);
    };
    const retry = { ...clientOptions?.retry, onRetry };
    const client = createClient({ ...clientOptions, retry, endpoints: use.endpoint(), token: use.token });
    use.follow((address) => moveClient(client, address));
    await reviewHolds(client, resolve(dir), release);
    const embedded = { client, close: use.close, [Symbol.asyncDispose]: use.close };
    // These two are not enumerable, so that a log line with the whole object does not show the token.
    return Object.defineProperties(embedded, {
      endpoint: { get: use.endpoint },
      token: { value: use.token },
    }) as Embedded;
  } catch (error) {
    await use.close();
    throw error;
  }
}
