/**
 * Keeps the HTTP steps of flows from private addresses. Anybody who may start a flow chooses their URLs.
 */
import { admitsAddresses, admitsHost, hostOf, readAllow } from "../../../protocol/addresses.js";
import { Failure } from "../../values/errors.js";

interface Dns {
  lookup(host: string, options: { readonly all: true }): Promise<readonly { readonly address: string }[]>;
}

/**
 * Makes the check that precedes each request. It throws the Failure `callback_blocked`.
 * @throws TypeError if an entry is no host name, address or network
 */
export function destinationCheck(entries: readonly string[]): (url: string) => Promise<void> {
  const allow = readAllow(entries);
  if ("wrong" in allow)
    throw new TypeError("flowWorkflows: each entry of `allow` is a host name, an address or a network");
  return async (url) => {
    const host = hostOf(new URL(url));
    if (allow.hosts.has(host) || (admitsHost(host, allow) && admitsAddresses(host, await addressesOf(host), allow)))
      return;
    const message =
      "the host of this step is private, local or reserved. To call it, list it in `allow` of flowWorkflows";
    throw new Failure(message, { code: "callback_blocked" });
  };
}

/** An edge platform may have no resolver. A name that this machine does not know can still be known to a proxy. */
async function addressesOf(host: string): Promise<readonly string[]> {
  const { process } = globalThis as { process?: { getBuiltinModule?: (name: string) => unknown } };
  const dns = process?.getBuiltinModule?.("node:dns/promises") as Dns | undefined;
  const found = await dns?.lookup(host, { all: true }).catch(() => []);
  return (found ?? []).map(({ address }) => address);
}
