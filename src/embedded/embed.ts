/**
 * `slct/embedded`: a program gets a node of its own, with no server to start. The manual: docs/embedded.md.
 *
 * This file and its imports run inside the user's program, and may be bundled with it. So they load no code of the node.
 */
import { createClient, type Client, type ClientOptions, type RetryOptions } from "../../sdk/client.js";
import { moveClient } from "../../sdk/client/target.js";
import { attach } from "./attachment.js";
import { defaultDir } from "./folder.js";
import { settingsOf, type NodeOptions } from "./settings.js";

export type { NodeOptions } from "./settings.js";

/** Options of {@link embed}. All options of a node are valid too, in camel case: `backupTo` is `--backup-to`. */
export interface EmbedOptions extends NodeOptions {
  /** The folder of the node's data. It is created if it is missing. Default: `.slct-data` in the working directory. */
  readonly dir?: string | undefined;
  /** Options of the client, such as `codec` and `namespace`. */
  readonly client?: Omit<ClientOptions, "endpoints" | "token"> | undefined;
}

/** A running node, and a client for it. */
export interface Embedded {
  /** A client that follows the node through restarts, even to another port. */
  readonly client: Client;
  /** The current base URL of the node, for other clients. */
  readonly endpoint: string;
  /** The token for other clients. It has all rights. */
  readonly token: string;
  /**
   * Stops the node in order, unless another program or another call of `embed` still uses it. Stop your workers first.
   * Without this call the node stops 10 seconds after the program.
   */
  readonly close: () => Promise<void>;
}

/**
 * Finds the node of a folder, or starts it as a child process. It starts the node again after a crash, and does not keep
 * the program alive. A running node with other options, key files or credentials, or from another installation, is
 * replaced. A call without options of a node takes the running one as it is.
 * ```ts
 * const { client } = await embed({ dir: ".slct-data" });
 * worker({ workflows: [order], client });
 * ```
 * @throws SlctError `bad_request` — an option is wrong, or the folder has other data
 * @throws SlctError `unreachable` — the node cannot start; the message has its last line
 */
export async function embed(options: EmbedOptions = {}): Promise<Embedded> {
  const { dir = defaultDir, client: clientOptions, ...nodeOptions } = options;
  const use = await attach(dir, settingsOf(nodeOptions));
  try {
    const onRetry: RetryOptions["onRetry"] = (error) => {
      use.lookAgain();
      clientOptions?.retry?.onRetry?.(error);
    };
    const retry = { ...clientOptions?.retry, onRetry };
    const client = createClient({ ...clientOptions, retry, endpoints: use.endpoint(), token: use.token });
    use.follow((address) => moveClient(client, address));
    const embedded = { client, close: use.close };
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
