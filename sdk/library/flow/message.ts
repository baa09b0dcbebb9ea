/**
 * Messages between the steps of a flow: a header and a body.
 *
 * The body stays the JSON text that arrived until somebody needs its value. So between two HTTP endpoints it does not
 * change, not even the digits of `1.0` or the order of keys.
 */
import { parseExactly } from "../../../protocol/forms.ts";
import { plainTextOf } from "../../values/stored/json.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import { validate, type StandardSchema } from "../../values/channel.ts";
import { Failure } from "../../values/errors.ts";
import type { WrittenError } from "../../../runs/format/run.ts";

/** Names and values that go along with a message, for example a trace ID. */
export type Header = Readonly<Record<string, string>>;

/** An immutable JSON text: the body of a message in a flow. */
export class RawMessage {
  readonly text: string;

  /** @throws Failure `bad_message` if `text` is not JSON */
  constructor(text = "null") {
    this.text = text;
    try {
      JSON.parse(text);
    } catch (cause) {
      throw new Failure(`no JSON: ${text.slice(0, excerptMax)}`, { code: "bad_message", cause });
    }
  }

  /** Writes a value as JSON. `undefined` becomes `null`. */
  static of(value: unknown): RawMessage {
    return value instanceof RawMessage ? value : new RawMessage(plainTextOf(value));
  }

  /**
   * Reads the value, and checks it with `schema` if given.
   * @throws SlctError `invalid_value` if it does not fit the schema; Failure `bad_message` if the schema is
   * asynchronous
   */
  decode<T = Json>(schema?: StandardSchema<unknown, T>): T {
    const value = parseExactly(this.text, BigInt) as T;
    if (schema === undefined) return value;
    const checked = validate({ name: "message", schema }, value);
    if (!(checked instanceof Promise)) return checked;
    throw new Failure("a message cannot wait for its schema", { code: "bad_message" });
  }

  toJSON(): Json {
    return this.decode();
  }

  toString(): string {
    return this.text;
  }
}

/** A message whose body is still JSON text. */
export interface Message {
  readonly header: Header;
  readonly body: RawMessage;
}

/** A message as it is stored in `Data`. */
export type MessageData = { readonly header: Header; readonly body: string };

/** A response that is too large to be stored with the flow again and again. */
interface KeptReply {
  /** The ID of the run that has the response as its result. */
  readonly from: string;
  readonly bytes: number;
}

export type FlowReply = MessageData | KeptReply;

/** A message whose body is decoded. */
export interface Decoded<Body = Json> {
  readonly header: Header;
  readonly body: Body;
}

/** The input of an endpoint of a flow. */
export interface StepInput<Request = Json> {
  /** ID of the execution. */
  readonly flow: string;
  /** The ID of the step. */
  readonly step: string;
  /** The input of the flow. */
  readonly request: Decoded<Request>;
  /** The responses of the steps that this one requires, by ID. */
  readonly responses: { readonly [step: string]: Decoded };
  /** For a fallback: the step that failed, and its error. */
  readonly failed?: { readonly step: string; readonly error: WrittenError };
  /** For a compensation: the response of the step that it compensates. */
  readonly response?: Decoded;
}

/** A {@link StepInput} with bodies that are not decoded. In the stored form, large responses must still be read. */
export interface StepInputData<Response = MessageData> extends Omit<StepInput, "request" | "responses" | "response"> {
  readonly request: MessageData;
  readonly responses: { readonly [step: string]: Response };
  readonly response?: Response;
}

export type StoredInput = StepInputData<FlowReply>;

/** The input as JSON. Bodies keep their text. */
export function inputText({ request, responses, response, ...rest }: StepInputData): string {
  const others = Object.entries(responses).map(([id, one]) => `${JSON.stringify(id)}:${messageText(one)}`);
  const fields = [`"request":${messageText(request)}`, `"responses":{${others.join(",")}}`];
  if (response !== undefined) fields.push(`"response":${messageText(response)}`);
  return `${JSON.stringify(rest).slice(0, -1)},${fields.join(",")}}`;
}

/** Adds a header to the response of a step of a flow. Return its result from the endpoint. */
export function withHeader(header: Header, body: unknown): { readonly [name: string]: Json } {
  return { slct: mark, header: { ...header }, body: plainTextOf(body) };
}

/**
 * The message in the output of an endpoint.
 *
 * @throws Failure `bad_message` if it is marked as a message but malformed
 */
export function responseOf(output: Json | undefined): MessageData {
  const isMarked = typeof output === "object" && output !== null && "slct" in output && output["slct"] === mark;
  if (!isMarked) return { header: {}, body: plainTextOf(output) };
  const { header, body } = output;
  const isHeader = typeof header === "object" && Object.values(header ?? {}).every((one) => typeof one === "string");
  if (!isHeader || typeof body !== "string") throw new Failure("no message", { code: "bad_message", maybeDone: true });
  return { header: header as Header, body: new RawMessage(body).text };
}

export function messageData({ header = {}, body }: { readonly header?: Header; readonly body?: unknown }): MessageData {
  return { header, body: RawMessage.of(body).text };
}

export function readMessage({ header, body }: MessageData): Message {
  return { header, body: new RawMessage(body) };
}

/** Size of a message as it is stored. */
export function bytesOf(message: MessageData): number {
  return new TextEncoder().encode(JSON.stringify(message)).length;
}

const excerptMax = 100;
const mark = "message/1";

function messageText({ header, body }: MessageData): string {
  return `{"header":${JSON.stringify(header)},"body":${body}}`;
}
