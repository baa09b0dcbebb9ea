/**
 * Applies the codecs of a worker to a request of the interpreter.
 */
import type { CaseBody, CloseItem, SelectBody, SpawnBody } from "../../protocol/requests.js";
import type { Request } from "../interpreter/for-worker.js";
import type { Patch } from "../session/types.js";
import { encode, sealed, type Codecs } from "../values/codec.js";
import { encodedState } from "../values/start.js";

export async function patchOf({ body, covered }: Request, codecs: Codecs): Promise<Patch> {
  if (codecs.length === 0) return body;
  const { Data, Journal, Add, Close, Spawn } = body;
  const encodeValue = (value: unknown) => encode(codecs, value as object);
  const encodeClose = async (close: string | CloseItem) => {
    if (typeof close === "string" || !covered.has(close) || !close.Value) return close;
    const Value = covered.get(close) === "value" ? await encodeValue(close.Value) : await sealed(codecs, close.Value);
    return { ...close, Value };
  };
  const encodeState = async (state: SpawnBody) => (covered.has(state) ? encodedState(state, codecs) : state);
  const encodeCase = async (one: CaseBody) => (covered.has(one) ? { ...one, Data: await encodeValue(one.Data) } : one);
  const encodeSelect = async (select: SelectBody) => ({
    ...select,
    Cases: await Promise.all((select.Cases ?? []).map(encodeCase)),
  });
  return {
    ...body,
    ...(Data !== undefined && { Data: await encodeValue(Data) }),
    ...(Journal?.Add && { Journal: { ...Journal, Add: await Promise.all(Journal.Add.map(encodeValue)) } }),
    ...(Add && { Add: await Promise.all(Add.map(encodeSelect)) }),
    ...(Close && { Close: await Promise.all(Close.map(encodeClose)) }),
    ...(Spawn && { Spawn: await Promise.all(Spawn.map(encodeState)) }),
  };
}
