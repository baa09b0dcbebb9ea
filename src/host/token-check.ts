/**
 * Refuses the session of a token that may read nothing, as a node does. All tokens share the sessions of a host, and one
 * without workflows would otherwise never meet a check of the cluster.
 */
import type { IncomingMessage } from "node:http";
import { bearerOf } from "../../api/access/access.js";
import { sessionRefusal } from "../../api/access/rights.js";
import { unauthorized } from "../../api/problem.js";
import { createClient, isSlctError } from "../../sdk/client.js";

/** If the cluster does not respond in this time, the session itself reports that. */
const responseMsMax = 2000;

/** @throws SlctError `forbidden`; HttpRefusal 401 */
export async function checkOpener(endpoints: readonly string[], req: IncomingMessage): Promise<void> {
  // Without a token, a client would take that of the environment.
  const client = createClient({ endpoints, token: bearerOf(req) ?? "" });
  const token = await client.getToken({ timeoutMs: responseMsMax }).catch((error: unknown) => {
    if (isSlctError(error, "unauthorized")) throw unauthorized(error.message);
  });
  if (token?.Read.length === 0) throw sessionRefusal(token.Name ?? "");
}
