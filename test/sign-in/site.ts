/** An issuer, and an API that trusts it, until the end of the test. */
import { onTestFinished } from "vitest";
import type { KeyTimes } from "../../api/access/issuer-keys.ts";
import { TokenList } from "../../api/access/token-list.ts";
import { hashOf } from "../../api/access/tokens.ts";
import { readTokens } from "../../src/node/files.ts";
import { startLocalServer } from "../api/local-server.ts";
import { TestIssuer } from "./issuer.ts";

export const groupLines = "group:finance signal expense/ read expense/\ngroup:staff write jobs\n";

export async function startSite({ times, isDown = false }: { times?: Partial<KeyTimes>; isDown?: boolean } = {}) {
  const issuer = await TestIssuer.start();
  issuer.isDown = isDown;
  const tokens = new TokenList({ times: { pauseMs: 0, ...times } });
  /** The token `ops` is always an admin. */
  const use = (lines: string) => {
    const { value } = readTokens([`ops admin ${hashOf("ops")}\n${lines}`]);
    tokens.use(value.tokens, value.signIn);
  };
  use(issuer.lines + groupLines);
  const server = await startLocalServer({ tokens, clusterId: "shop" });
  onTestFinished(() => {
    use("");
    return server.close();
  });
  /** @param request method and path */
  const ask = async (token: string, request = "GET /token", body?: object) => {
    const [method = "", path = ""] = request.split(" ");
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    const response = await fetch(server.url + path, { method, headers, ...(body && { body: JSON.stringify(body) }) });
    return { ...((await response.json()) as Record<string, unknown>), status: response.status };
  };
  return { issuer, tokens, server, use, ask };
}
