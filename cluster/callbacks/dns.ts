/**
 * Resolves the hosts of callbacks without blocking the log.
 *
 * `getaddrinfo` uses a thread of the pool that also writes the log, so a silent name server could stop the node. So
 * this code asks the name servers directly. It calls `getaddrinfo` only for names that they do not know (hosts file,
 * local services), one name at a time.
 */
import { lookup, Resolver } from "node:dns/promises";
import { isLocalName } from "../../protocol/addresses.js";

/** @throws Error with a `code` of node:dns if there is no address */
export type Resolve = (host: string) => Promise<readonly string[]>;

const defaultTimeoutMs = 2000;
const tries = 2;
/** Names that may wait for `getaddrinfo`; more fail at once. */
const queueMax = 32;

export interface ResolveOptions {
  /** Name servers, `ip:port`; the system's if absent. */
  readonly servers?: readonly string[];
  /** The timeout of one query, which is sent twice. */
  readonly timeoutMs?: number;
}

export function createResolve(options: ResolveOptions = {}): Resolve {
  const servers = new Resolver({ timeout: options.timeoutMs ?? defaultTimeoutMs, tries });
  if (options.servers !== undefined) servers.setServers(options.servers);
  let last: Promise<unknown> = Promise.resolve();
  let queued = 0;

  const viaSystem = async (host: string): Promise<readonly string[]> => {
    if (queued >= queueMax) throw Object.assign(new Error("too many names to resolve"), { code: "EAI_AGAIN" });
    queued++;
    const turn = last.then(() => lookup(host, { all: true, verbatim: true }));
    last = turn.catch(() => undefined).finally(() => queued--);
    return (await turn).map(({ address }) => address);
  };

  return async (host) => {
    if (isLocalName(host)) return ["127.0.0.1", "::1"];
    const responses = await Promise.allSettled([servers.resolve4(host), servers.resolve6(host)]);
    const found = responses.flatMap((response) => (response.status === "fulfilled" ? response.value : []));
    if (found.length > 0) return found;
    const timedOut = responses.find((response) => response.status === "rejected" && isTimeout(response.reason));
    if (timedOut?.status === "rejected") throw timedOut.reason;
    return viaSystem(host);
  };
}

function isTimeout(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === "ETIMEOUT";
}
