/**
 * Keeps a client from uploading a plain value for a run whose definition requires a codec. A node refuses such a value only after
 * its upload, and the store would then keep it.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import { codecRequiredText, definitionId, definitionsIn, newestOf } from "../../../protocol/definitions.ts";
import { inlineBytesMax } from "../../../protocol/large-values.ts";
import { typeOf } from "../../../protocol/names.ts";
import { utf8Length } from "../../values/stored/bytes.ts";
import { ignoring, SlctError } from "../../values/errors.ts";
import { inlineValuesMax } from "../../values/stored/size.ts";
import { measure } from "../../values/stored/walk.ts";
import type { Access } from "./access.ts";
import type { CallOptions } from "../http/request.ts";

interface Upload {
  /** The ID of the run that gets the value, or the name of one of its channels. */
  readonly id: string;
  readonly value: Json | undefined;
  readonly activity?: string | undefined;
}

/**
 * The check makes a request only for a large value.
 *
 * @throws SlctError `bad_request`
 */
export async function checkUpload(access: Access, upload: Upload, options: CallOptions): Promise<void> {
  if (access.codecs.length > 0 || !isLarge(upload.value)) return;
  const asked = access.calls.getState(definitionId(typeOf(upload.id)), { ...options, stale: true });
  const state = await asked.catch(ignoring("not_found", "forbidden"));
  const definition = newestOf(definitionsIn(state?.Data), upload.activity);
  if (!definition?.RequireCodec) return;
  const details = { reason: "codec_required" };
  throw new SlctError("bad_request", codecRequiredText(definition), { status: 400, details });
}

function isLarge(value: Json | undefined): boolean {
  const { bytesMax, values } = measure(value);
  return bytesMax > inlineBytesMax && (values > inlineValuesMax || utf8Length(JSON.stringify(value)) > inlineBytesMax);
}
