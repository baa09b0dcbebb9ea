/**
 * Finds the ports that a node would serve to a network without protection. Such a node starts only with `--open`.
 */
import { isIP } from "node:net";
import { splitHostPort } from "../../../cluster/peers/dialer.js";
import type { Values } from "./options.js";

/** One text for each such port, which says what to do. @param peer this node's address among the members */
export function exposuresOf({ open, host, tokensFile, peerListen, peerKeyFile }: Values, peer: string): string[] {
  const links = peerListen ?? peer;
  const exposed = [
    tokensFile === undefined &&
      !isLoopback(host) &&
      `anyone who reaches the API at ${host} could read and change all runs. Give --tokens-file`,
    peerKeyFile === undefined &&
      !isLoopback(splitHostPort(links).host) &&
      `anyone who reaches ${links} could join the cluster and get its data. Give --peer-key-file`,
  ];
  const advice = "which slct init makes, or --open if you trust this network";
  return open ? [] : exposed.filter((text) => text !== false).map((text) => `${text}, ${advice}`);
}

function isLoopback(host: string): boolean {
  return /^(localhost|\[?::1\]?)$/i.test(host) || (isIP(host) === 4 && host.startsWith("127."));
}
