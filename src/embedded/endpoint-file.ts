/**
 * `endpoint.json`: how programs and the command reach the node of a folder. Only the node that has the folder's lock
 * writes it, with mode 0600. It stays when the node stops, so the next one has the same port and token.
 */
import { join } from "node:path";
import { readIfThere, replaceFile } from "../../cluster/disk/directory.ts";
import type { Address } from "../../sdk/client/http/target.ts";
import { SlctError } from "../../sdk/values/errors.ts";
import { fileNames } from "./folder.ts";
import type { Settings } from "./settings.ts";

/** The number of this format, and of the messages on the control port (messages.ts). */
const format = 1;

export interface Endpoint {
  readonly release: string;
  readonly pid: number;
  /**
   * The cluster ID, in case the first start ends before it has written `identity.json`. If that file exists, its ID
   * counts.
   */
  readonly clusterId: string;
  /** The port of the API on the loopback address. */
  readonly port: number;
  readonly token: string;
  /** With these the command starts the node, and `slct init --from` copies them. */
  readonly settings: Settings;
  readonly fingerprint?: string;
  /** The salt of the fingerprint. */
  readonly salt?: string | undefined;
  /**
   * A token that ends with this process, so it is of no use to a later process at the same port. The clients that follow
   * the node send it in place of `token`.
   */
  readonly processToken: string;
  readonly control: Control;
}

/** Where programs hold their connection. The secrets are new at each start. */
export interface Control {
  readonly port: number;
  /** A program sends it, and shows by this that it can read the folder. */
  readonly key: string;
  /** The node responds with it. Another process that has taken the port does not know it. */
  readonly proof: string;
}

/** Where a client reaches the current process of the node. */
export function addressOf(endpoint: Endpoint): Address {
  return { endpoint: urlOf(endpoint), token: endpoint.processToken };
}

export function urlOf({ port }: Pick<Endpoint, "port">): string {
  return `http://127.0.0.1:${port}`;
}

/**
 * Undefined if the file is missing or damaged. It holds no data, so the next node writes a new one.
 * @throws SlctError `bad_request` if a newer release wrote it
 */
export function readEndpoint(dir: string): Endpoint | undefined {
  const file = join(dir, fileNames.endpoint);
  const found = parse(readIfThere(file) ?? "{}");
  if (found.format !== undefined && found.format > format)
    throw new SlctError("bad_request", `${file} has the format of slct ${found.release}. Install that release.`);
  const texts = [found.clusterId, found.token, found.control?.key, found.control?.proof];
  const hasPorts = [found.port, found.control?.port].every(Number.isInteger);
  const isWhole = hasPorts && texts.every((text) => typeof text === "string") && found.settings !== undefined;
  return isWhole ? (found as Endpoint) : undefined;
}

function parse(text: string): Partial<Endpoint> & { readonly format?: number } {
  try {
    return { ...(JSON.parse(text) as object) };
  } catch {
    return {};
  }
}

export function writeEndpoint(dir: string, endpoint: Endpoint): void {
  replaceFile(join(dir, fileNames.endpoint), `${JSON.stringify({ format, ...endpoint }, null, 2)}\n`);
}
