/**
 * Encodes the user's values in what leaves a program, and decodes them in what arrives. The fields around them stay
 * readable, because nodes and hosts need those.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import {
  asEncodedText,
  encodedErrorMessage,
  encodedValueOf,
  isEncodedChannelValue,
  isEncodedValue,
  readEncodedText,
  type EncodedValue,
} from "../../../protocol/encoded-values.ts";
import { resultOwner } from "../../../protocol/frozen/names.ts";
import { present } from "../../../protocol/frozen/present.ts";
import { isHistoryLink } from "../../../runs/format/values/history.ts";
import { isReference } from "../../../protocol/large-values.ts";
import { carriesMessages, isReplyChannel, scheduleName } from "../../../protocol/names.ts";
import { isEnvelope, type Envelope, type WrittenError } from "../../../runs/format/run.ts";
import { errorOut } from "../../../runs/views/summary.ts";
import { toBase64 } from "../stored/bytes.ts";
import { decode, type Codec, type Codecs } from "./codec.ts";

type JsonObject = { readonly [name: string]: Json | undefined };

function isRecord(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

// ------------------------------------------------------------------------------------------------------------- writing

export async function encodeValue(codec: Codec, value: unknown): Promise<EncodedValue> {
  return encodedValueOf(codec.name, toBase64(await codec.encode(JSON.stringify(value))));
}

/** A value that a program sends to a channel, or with which it closes one. */
export async function encodeSent<T>(codecs: Codecs, chan: unknown, sent: T): Promise<T> {
  const [codec] = codecs;
  if (codec === undefined || sent === undefined || isEncodedChannelValue(sent)) return sent;
  if (isOwnMessage(chan, sent)) return encodeMessage(codec, sent, isOfScheduler(chan));
  return { $slct: "encoded", value: await encodeValue(codec, sent) } as T;
}

/**
 * Whether the value is a signal, a request, a reply, a result, or a message to an object. Nodes and hosts read their
 * other fields.
 */
export function isOwnMessage(chan: unknown, sent: unknown): boolean {
  const isOwnChannel = carriesMessages(chan) || isReplyChannel(chan) || resultOwner(String(chan)) !== undefined;
  return isOwnChannel && isRecord(sent) && ("value" in sent || "error" in sent || "handler" in sent);
}

/** @param name the name of a workflow, or of a channel */
export function isOfScheduler(name: unknown): boolean {
  return typeof name === "string" && name.startsWith(scheduleName);
}

/**
 * A message or the data of a new run, with the user's parts encoded.
 * @param isForScheduler a host may execute the scheduler, so it must be able to read all but the input of the schedule
 */
export async function encodeMessage<T>(codec: Codec, message: T, isForScheduler = false): Promise<T> {
  const { value, input, task, dates, headers, request, error, why, received } = message as JsonObject;
  const encodeOwnInput = task ? encodeTask : encodeStored;
  const encodeInput = isForScheduler ? encodeForScheduler : encodeOwnInput;
  const encodeResult = async (result: JsonObject) => ({
    ...result,
    Data: await encodeSent([codec], result["Chan"], result["Data"]),
  });
  const encoded = {
    value: await encodeStored(codec, value),
    input: await encodeInput(codec, input),
    // A repair may copy an old list of dates, whose paths have the names of the user's fields.
    dates: Array.isArray(dates) ? await encodeValue(codec, dates) : undefined,
    headers: isRecord(headers) ? await encodeHeaders(codec, headers) : undefined,
    request: await encodeText(codec, request),
    error: isRecord(error) ? await (why === undefined ? encodeError : encodeRefusal)(codec, error) : undefined,
    received: Array.isArray(received) ? await Promise.all((received as JsonObject[]).map(encodeResult)) : undefined,
  };
  return { ...message, ...present(encoded) };
}

/** A reference or a link stays as it is, because a codec has already written what it stands for. */
async function encodeStored(codec: Codec, value: Json | undefined): Promise<Json | undefined> {
  if (value === undefined || isEncodedValue(value) || isReference(value) || isHistoryLink(value)) return value;
  return encodeValue(codec, value);
}

/**
 * Encodes only the activity's input, because a node reads the name and the options of an activity from the input of its
 * task.
 */
async function encodeTask(codec: Codec, task: Json | undefined): Promise<unknown> {
  return isRecord(task) ? { ...task, input: await encodeStored(codec, task["input"]) } : task;
}

/** Encodes a message of a schedule, the plan in that message, or the input of a queued run. */
async function encodeForScheduler(codec: Codec, given: Json | undefined): Promise<unknown> {
  if (!isRecord(given) || given["input"] === undefined) return given;
  return encodeMessage(codec, given, "handler" in given);
}

/** For a place that takes only a string. */
export async function encodeText<T>(codec: Codec | undefined, text: T): Promise<T | string> {
  if (codec === undefined || typeof text !== "string" || readEncodedText(text)) return text;
  return asEncodedText(await encodeValue(codec, text));
}

/** The names stay readable, because a host merges headers by them. */
async function encodeHeaders(codec: Codec, headers: JsonObject): Promise<object> {
  const encodeOne = async ([name, text]: [string, Json | undefined]) => [name, await encodeText(codec, text)] as const;
  return Object.fromEntries(await Promise.all(Object.entries(headers).map(encodeOne)));
}

async function encodeError(codec: Codec, error: JsonObject): Promise<object> {
  if (error["message"] === encodedErrorMessage && isEncodedValue(error["details"])) return error;
  const { code, maybeDone } = error;
  return { message: encodedErrorMessage, ...present({ code, maybeDone }), details: await encodeValue(codec, error) };
}

/** Encodes the message alone, because the route `ask` passes on only the message and the code of a refusal. */
async function encodeRefusal(codec: Codec, error: JsonObject): Promise<object> {
  return { ...error, message: await encodeText(codec, error["message"]) };
}

// ------------------------------------------------------------------------------------------------------------- reading

/**
 * Decodes all encoded values, strings and errors in this JSON. Parts without these keep their identity.
 * @throws SlctError `bad_answer` if no codec in `codecs` reads one of the values
 */
export async function decodeValues<T>(codecs: Codecs, json: T): Promise<T> {
  const pending = new Map<unknown, () => Promise<unknown>>();
  replaced(json, (part) => {
    const read = readerOf(codecs, part);
    if (read) pending.set(part, read);
    return read !== undefined ? { by: part } : undefined;
  });
  if (pending.size === 0) return json;
  const decoded = new Map<unknown, { readonly by: unknown }>();
  await Promise.all(Array.from(pending, async ([part, read]) => decoded.set(part, { by: await read() })));
  return replaced(json, (part) => decoded.get(part)) as T;
}

/** Undefined if this part is not encoded. */
function readerOf(codecs: Codecs, part: unknown): (() => Promise<unknown>) | undefined {
  if (typeof part === "string") return part.includes("lct-encoded:") ? () => decodeTexts(codecs, part) : undefined;
  if (!isRecord(part)) return undefined;
  if (isEncodedValue(part)) return () => decodeValue(codecs, part);
  if (isEncodedChannelValue(part)) return () => decodeValue(codecs, part.value);
  const { message, details, maybeDone, Message, Details } = part;
  if (isOfEncodedError(message) && isEncodedValue(details))
    return async () => ({ ...(await errorIn(codecs, details, message)), ...present({ maybeDone }) });
  if (!isOfEncodedError(Message) || !isEncodedValue(Details)) return undefined;
  return async () => errorOut(await errorIn(codecs, Details, Message));
}

/**
 * Decodes each encoded string within the text, such as that in the reason of a pause. A user's string may only look
 * encoded, because nothing escapes it. So what cannot be decoded stays as it is.
 */
async function decodeTexts(codecs: Codecs, text: string): Promise<string> {
  let decoded = "";
  let end = 0;
  // A node may have made a sentence of it, with a capital.
  for (const { 0: head, 1: base64 = "", index } of text.matchAll(/[sS]lct-encoded:([A-Za-z0-9+/=]+):/g)) {
    const names = codecs.map(({ name }) => name).filter((name) => text.startsWith(name, index + head.length));
    const [name] = names.sort((one, other) => other.length - one.length);
    const plain = name && (await decodeValue(codecs, encodedValueOf(name, base64)).catch(() => undefined));
    if (name === undefined || typeof plain !== "string") continue;
    decoded += text.slice(end, index) + plain;
    end = index + head.length + name.length;
  }
  return decoded + text.slice(end);
}

/** A host appends a clause to the message for each failed compensation. */
function isOfEncodedError(message: unknown): message is string {
  return typeof message === "string" && message.startsWith(encodedErrorMessage);
}

async function errorIn(codecs: Codecs, encoded: EncodedValue, storedMessage: string): Promise<WrittenError> {
  const error = (await decodeValue(codecs, encoded)) as WrittenError;
  return { ...error, message: error.message + storedMessage.slice(encodedErrorMessage.length) };
}

async function decodeValue(codecs: Codecs, { codec, base64, isSignal }: EncodedValue): Promise<Json | undefined> {
  const decoded = await decode(codecs, { codec, bytes: base64 });
  return isSignal && isRecord(decoded) ? decoded["value"] : decoded;
}

function replaced(json: unknown, replace: (part: unknown) => { readonly by: unknown } | undefined): unknown {
  const replacement = replace(json);
  if (replacement) return replacement.by;
  if (typeof json !== "object" || json === null) return json;
  const fields = json as Readonly<Record<string | number, unknown>>;
  let copy: object | undefined;
  for (const key of Array.isArray(json) ? json.keys() : Object.keys(json)) {
    const field = replaced(fields[key], replace);
    if (field === fields[key]) continue;
    copy ??= Array.isArray(json) ? [...(json as unknown[])] : { ...json };
    // An assignment to `__proto__` would set the prototype.
    Object.defineProperty(copy, key, { value: field });
  }
  return copy ?? json;
}

/** A host cannot open the envelope of a signal, so it passes that on to its worker as the value. */
export function signalForHost(sent: Json | undefined): Json | undefined {
  if (!isEnvelope(sent)) return sent;
  const { codec, bytes, values }: Envelope = sent;
  return { value: { ...encodedValueOf(codec, bytes), isSignal: true, ...(values && { values }) } };
}
