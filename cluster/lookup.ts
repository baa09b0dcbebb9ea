/**
 * Resolves the names of receivers and buckets as the system does, with its hosts file and its search list.
 *
 * `getaddrinfo` runs in a child process. A silent name server therefore delays neither the log nor the names of peers.
 */
import type { LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";
import { SideProcess } from "./side-process.ts";

/** Names that may wait for the system. Further ones fail at once. The first 32 are resolved at the same time. */
const namesMax = 256;
/** The system gives up sooner, unless its resolver hangs. */
const lookupSecondsMax = 120;

const side = new SideProcess({ title: "slct: names", threads: 64 });
/** All calls for one name share a thread, so that a name without a response cannot hold up other names. */
const running = new Map<string, Promise<LookupAddress[]>>();

/** @throws Error with a `code` if there is no address */
export function addressesOf(host: string): Promise<LookupAddress[]> {
  const begin = async () => {
    try {
      return (await side.call("lookup", [host, { all: true }], lookupSecondsMax)) as LookupAddress[];
    } finally {
      running.delete(host);
    }
  };
  if (running.size >= namesMax && !running.has(host))
    return Promise.reject(Object.assign(new Error("too many names to resolve"), { code: "EAI_AGAIN" }));
  const found = running.get(host) ?? begin();
  running.set(host, found);
  return found;
}

/** The option `lookup` of a connection. */
export const lookUp: LookupFunction = (host, { all }, done) => {
  addressesOf(host).then(
    (found) => (all ? done(null, found) : done(null, found[0]?.address ?? "", found[0]?.family)),
    (error: Error) => done(error, ""),
  );
};
