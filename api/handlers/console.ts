/**
 * `/console`: the files of the web console. They contain no data: the page asks the API, with the token of its user.
 */
import { hash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { SlctError } from "../../protocol/errors.ts";
import type { TokenList } from "../access/token-list.ts";
import type { Handler } from "../exchange.ts";
import { isFromThisMachine } from "../access/page-guard.ts";

const types = new Map([
  ["html", "text/html; charset=utf-8"],
  ["js", "text/javascript; charset=utf-8"],
  ["css", "text/css; charset=utf-8"],
  ["txt", "text/plain; charset=utf-8"],
  ["svg", "image/svg+xml"],
  ["woff2", "font/woff2"],
]);

/** @param issuer the origins at which the page gets and renews the tokens of a person */
const policyWith = (issuer: readonly string[]) =>
  [
    ...["default-src", "base-uri", "form-action", "frame-ancestors"].map((kind) => `${kind} 'none'`),
    ...["style-src", "script-src", "font-src", "img-src"].map((kind) => `${kind} 'self'`),
    // The host of a URL may have a semicolon, which would begin another directive.
    ["connect-src 'self'", ...issuer.filter((origin) => /^[\w:/.[\]-]+$/.test(origin))].join(" "),
  ].join("; ");

/** @param dir the directory with the built files */
export function consoleFiles(dir: string, tokens: TokenList): Handler {
  return async ({ req, params }) => {
    if (!tokens.isGiven && !isFromThisMachine(req)) {
      const help = "Start the nodes with --tokens-file, or use a tunnel: ssh -L 8081:localhost:8081 HOST";
      throw new SlctError("forbidden", `Without tokens the console works only on the machine of the node. ${help}`);
    }
    const name = params["file"] ?? "index.html";
    const type = types.get(/^\w[\w.-]{0,99}\.(\w+)$/.exec(name)?.[1] ?? "");
    const body = type && (await readFile(join(dir, name)).catch(unlessMissing));
    if (!type || !body) throw new SlctError("not_found", `The console has no file ${JSON.stringify(name)}.`);
    const ETag = `"${hash("sha256", body, "base64url")}"`;
    const policy = policyWith(tokens.people?.origins() ?? []);
    const headers = { ETag, "Content-Security-Policy": policy, "Referrer-Policy": "same-origin" };
    const isKnown = req.headers["if-none-match"]?.includes(ETag) === true;
    return { status: isKnown ? 304 : 200, body: isKnown ? "" : body, type, headers, cache: "no-cache" };
  };
}

function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}
