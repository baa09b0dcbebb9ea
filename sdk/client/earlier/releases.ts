/**
 * Refuses nodes that are too old. A client supports nodes of its own release and of the previous one: docs/upgrades.md.
 *
 * The client learns this from a response, so a supported node costs no extra request.
 */
import { SlctError } from "../../values/errors.js";
import type { Head } from "../exchange.js";

const oldestRelease = "0.3.0";

/**
 * Every node sends `Slct-Index`, and a supported one also sends its cluster version. The response of a proxy has
 * neither.
 */
export function isTooOld({ headers }: Head): boolean {
  return !headers.get("slct-cluster-version") && Boolean(headers.get("slct-index"));
}

export function tooOldError(endpoint: string): SlctError {
  return new SlctError(
    "node_too_old",
    `${endpoint} runs a release of slct before ${oldestRelease}, which this client does not support. ` +
      `Upgrade all nodes first, or use a client of ${oldestRelease}. ` +
      "If the node is newer, let your proxy pass the header Slct-Cluster-Version.",
  );
}
