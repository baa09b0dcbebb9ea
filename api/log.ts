/**
 * What the API writes to the log of the node: changes made with tokens, and errors of its own.
 */
import { SlctError, type ErrorCode } from "../protocol/errors.ts";
import { InvariantError } from "../protocol/frozen/invariant.ts";
import { addressOf } from "./wire/addresses.ts";
import type { Api, Exchange, Reply } from "./exchange.ts";
import { HttpRefusal } from "./problem.ts";

/** One line for each change that somebody has made with a token. */
export function audit({ api, caller, req }: Exchange, { headers, changed }: Reply): void {
  if (caller === undefined || changed === false || api.audits === false) return;
  const { method, url, socket } = req;
  const path = url?.split("?", 1)[0];
  const index = Number(headers?.["Slct-Index"]);
  api.logger.info({ event: "change", token: caller.name, address: addressOf(socket), method, path, index }, "change");
}

/**
 * Logs an error that is no refusal. A broken invariant stops the process: an error 500 alone would hide it.
 * @returns the code that the client gets
 */
export function report(
  { logger }: Pick<Api, "logger">,
  error: unknown,
  where: { route: string; method: string },
): ErrorCode {
  const code = error instanceof SlctError || error instanceof HttpRefusal ? error.code : "internal";
  if (error instanceof InvariantError) {
    queueMicrotask(() => {
      throw error;
    });
  }
  if (code === "internal") logger.error({ event: "internal", err: error, ...where }, "a request failed");
  return code;
}
