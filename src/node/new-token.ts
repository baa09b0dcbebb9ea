/**
 * Makes a token for a client, and its line for the tokens file.
 */
import { randomBytes } from "node:crypto";
import { hashOf, parseTokens, writeRights, type Rights } from "../../api/access/tokens.ts";

export function newToken(name: string, given: Partial<Rights>): { readonly Token: string; readonly Line: string } {
  const rights = { read: [], write: [], metrics: false, admin: false, ...given };
  const Token = `slct_${randomBytes(32).toString("base64url")}`;
  const Line = `${name} ${writeRights(rights)} ${hashOf(Token)}`;
  parseTokens(Line);
  return { Token, Line };
}
