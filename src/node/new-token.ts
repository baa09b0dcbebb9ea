/**
 * Makes a token for a client, and its line for the tokens file.
 */
import { randomBytes } from "node:crypto";
import { hashOf, parseTokens, writeRights, type Rights } from "../../api/access/tokens.ts";
import { memberIdPattern } from "../../api/wire/addresses.ts";
import { UsageError } from "../cli/errors.ts";

export function newToken(name: string, given: Partial<Rights>): { readonly Token: string; readonly Line: string } {
  const rights = { read: [], write: [], metrics: false, admin: false, ...given };
  if (!memberIdPattern.test(name)) throw new UsageError(`a token has a name of letters, digits and -_., not "${name}"`);
  if (
    !rights.metrics &&
    !rights.admin &&
    [rights.read, rights.write, rights.start ?? [], rights.signal ?? []].flat().length === 0
  )
    throw new UsageError("a token needs a right", "Add --start, --signal, --read, --write, --metrics or --admin.");
  const Token = `slct_${randomBytes(32).toString("base64url")}`;
  const Line = `${name} ${writeRights(rights)} ${hashOf(Token)}`;
  parseTokens(Line);
  return { Token, Line };
}
