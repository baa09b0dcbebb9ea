/**
 * The list of tokens as its file says.
 */
import type { Logger } from "pino";
import { TokenList } from "../api/access/token-list.js";
import { parseTokens, type Token } from "../api/access/tokens.js";
import type { ApiConfig } from "./config.js";
import { followFiles } from "./follow-files.js";

/** @throws StartError if the file cannot be read or is wrong */
export function openTokens({ tokensFile }: ApiConfig, logger: Pick<Logger, "info" | "error">): TokenList {
  const tokens = new TokenList();
  if (tokensFile !== undefined)
    followFiles("tokens-file", [tokensFile], (text) => tokens.use(readTokens(text ?? "")), logger);
  return tokens;
}

/** @throws Error that shows no token, also if the file has one in place of its hash */
export function readTokens(text: string): Token[] {
  try {
    return parseTokens(text);
  } catch (error) {
    throw new Error((error as Error).message.replace(/slct_[\w-]{20,}/g, "slct_…"));
  }
}
