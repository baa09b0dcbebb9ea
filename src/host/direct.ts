/**
 * The host of the SDK in the calling thread, as the interface that `api/` knows.
 */
import { problems } from "../../api/error-table.ts";
import { HttpRefusal, refusalOf } from "../../api/problem.ts";
import { endOf, type SessionHost } from "../../api/sessions/host.ts";
import { errorCodes } from "../../protocol/errors.ts";
import type { Host } from "./worker/host.ts";
import { isSlctError } from "../../sdk/values/errors.ts";

export function directHost(host: Host): SessionHost {
  return {
    open: (opener, body, outlet) => refusing(() => host.open(opener, textOf(body), outlet)),
    post: (session, token, body) => refusing(() => host.post(session, token, textOf(body))),
    pass: (session, token, body) => {
      try {
        host.post(session, token, textOf(body));
      } catch (error) {
        host.close(session, endOf(error));
      }
    },
    close: (session, end) => host.close(session, end),
  };
}

const decoder = new TextDecoder("utf-8", { fatal: true });

function textOf(body: Uint8Array): string {
  try {
    return decoder.decode(body);
  } catch {
    throw new HttpRefusal(400, "bad_request", "The body is not valid UTF-8.");
  }
}

/** Turns an error of the SDK into one of the API. */
async function refusing<T>(run: () => T | Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    if (!isSlctError(error)) throw error;
    const code = errorCodes.find((one) => one === error.code);
    throw code === undefined ? error : refusalOf(error.status ?? problems[code].status, code, error.message);
  }
}
