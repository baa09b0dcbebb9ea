/**
 * Applies the codecs of a client to the values that it sends to channels and receives from them.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import type { ResultOut } from "../../../protocol/http/responses.ts";
import { isEncodedChannelValue } from "../../../protocol/encoded-values.ts";
import type { Case } from "../../values/cases.ts";
import type { Codecs } from "../../values/codecs/codec.ts";
import { decodeValues, encodeSent } from "../../values/codecs/encoded-values.ts";
import { SlctError } from "../../values/errors.ts";

/** A send is encoded once, so that all requests of a long wait have the same body. */
export async function encodeCases(codecs: Codecs, cases: readonly Case<unknown>[]): Promise<readonly Case<unknown>[]> {
  if (codecs.length === 0) return cases;
  const encodeCase = async (one: Case<unknown>): Promise<Case<unknown>> => {
    const body = one.body(0);
    if (body.Op !== caseOps.send) return one;
    const Data = await encodeSent(codecs, body.Chan, body.Data);
    return { ...one, body: () => ({ ...body, Data }) };
  };
  return Promise.all(cases.map(encodeCase));
}

/**
 * @throws SlctError `bad_answer` if no codec reads the value. The value has left its channel, so the error has it in
 *   `details.Value`
 */
export async function decodeResult(codecs: Codecs, result: ResultOut): Promise<ResultOut> {
  const { Data } = result;
  if (Data === undefined || (codecs.length === 0 && !isEncodedChannelValue(Data))) return result;
  try {
    return { ...result, Data: await decodeValues(codecs, Data) };
  } catch (cause) {
    const { code, message, details } = cause as SlctError;
    throw new SlctError(code, message, { cause, details: { ...details, Value: Data } });
  }
}
