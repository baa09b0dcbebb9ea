/**
 * Asks the worker for the fields of an encoded input that limits read. The host gets nothing else of that input.
 */
import type { Json } from "../../../protocol/http/responses.js";
import { SlctError } from "../../../sdk/values/errors.js";
import type { Link } from "./session/link.js";
import { wrong } from "./protocol/schemas.js";

/** @returns an input that has only these fields. @throws SlctError if the worker cannot read the input, or the session ends */
export async function askForFields(link: Link, Value: Json, Fields: readonly string[]): Promise<Json> {
  const fields = await new Promise<Json | undefined>((resolve, fail) =>
    link.ask((N) => JSON.stringify({ Is: "fields", N, Value, Fields }), {
      fail,
      take: (message) => {
        if (message.Is !== "fields") throw wrong(`question ${message.N} needs fields, not ${message.Is}`);
        resolve(message.Value);
        return true;
      },
    }),
  );
  if (fields === undefined) throw new SlctError("bad_answer", "no codec of this worker reads the input");
  return fields;
}
