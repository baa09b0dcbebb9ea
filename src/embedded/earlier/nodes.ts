/**
 * Recognizes an embedded node of 0.4.0. Such a node belongs to another installation in any case. Its endpoint has no salt
 * and no token of its process, and it does not tell a visitor whether other programs keep it.
 */
import type { Endpoint } from "../endpoint-file.js";

export function isEarlierNode(node: Pick<Endpoint, "salt">): boolean {
  return node.salt === undefined;
}
