/**
 * Finds the addresses of the host of a callback, so that the guard can check all of them.
 */
import { isLocalName } from "../../protocol/addresses.ts";
import { addressesOf } from "../lookup.ts";

/** @throws Error with a `code` of node:dns if there is no address */
export type Resolve = (host: string) => Promise<readonly string[]>;

export function createResolve(): Resolve {
  return async (host) =>
    isLocalName(host) ? ["127.0.0.1", "::1"] : (await addressesOf(host)).map(({ address }) => address);
}
