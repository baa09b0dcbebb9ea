/** Sends signals and requests to a run, after checking their values with the schema. */
import type { Json } from "../../../protocol/http/responses.ts";
import { askWaitMs, takenText, type AskReply } from "../../../runs/format/ask.ts";
import type { RunHeaders, StoredSignal } from "../../../runs/format/run.ts";
import { validateStored } from "../../values/channel.ts";
import { readMessage, writeShared } from "../../values/codecs/coding.ts";
import { limitMs, type Duration } from "../../values/duration.ts";
import { isSlctError, SlctError } from "../../values/errors.ts";
import { intercept } from "../../values/intercept.ts";
import { storedInput, restore, store } from "../../values/stored/json.ts";
import { runIdOf, type DefinitionRef } from "../../values/reference.ts";
import { rejectionError } from "../../values/shape.ts";
import { sending } from "../../values/stored/size.ts";
import { measure } from "../../values/stored/walk.ts";
import { newData, newSpawn, refOf, storedHeaders, type RunOptions, type Started } from "../../values/start.ts";
import { topicName, type Topic } from "../../values/topics.ts";
import { codingOf, type Access } from "./access.ts";
import { checkUpload } from "./plain-uploads.ts";
import { legOf, type CallOptions, type MutationOptions } from "../http/request.ts";
import { present } from "../../../protocol/frozen/present.ts";
import { runPath } from "../../../protocol/http/paths.ts";
import type { AnsweredOut, ToldOut } from "../../../protocol/http/runs.ts";
import { encodedRuns } from "./encoded.ts";
import { sendToRun } from "./routes.ts";
import { isReference } from "../../../protocol/large-values.ts";
import { refuseOtherStart, requestOf, startBodyOf, type Starting } from "./starts.ts";

/** Options of `run.tell`. */
export interface TellOptions extends MutationOptions {
  /** Strings that the run gets together with the value. */
  readonly headers?: Readonly<RunHeaders>;
  /**
   * If the run does not exist, the signal waits for its start during the retention time, which is 7 days by default.
   * Without this option, the call throws `not_found`.
   */
  readonly ahead?: boolean;
}

/** Options of `run.ask`. A repetition with the same `requestId` gets the first reply. */
export interface AskOptions extends Omit<TellOptions, "ahead"> {
  /** How long to wait for the run to take the request and to reply. Default 10 s. */
  readonly wait?: Duration;
}

/** Options of `client.startAndTell`. `headers` go with the signal, and with the run if it is started. */
export interface StartAndTellOptions extends RunOptions, MutationOptions {
  /** The key of the run. */
  readonly id: string;
  /** With `restart`, an ended run is deleted, and a new one starts. Default: the call throws `ended`. */
  readonly ifEnded?: "restart";
  /** For a new run: the URL of a `serve` handler. Default: a worker polls for the run. */
  readonly callback?: string;
  /**
   * A value that identifies the start. If the run was started with another one, the call throws `exists`, and sends no
   * signal. Default: the input.
   */
  readonly request?: Json;
}

/** A signal or a request. */
interface Message {
  readonly inbox: string;
  readonly storedSignal: StoredSignal;
}

/** Checks a value with its schema. */
async function messageOf<T>(
  access: Access,
  { id, name }: { readonly id: string; readonly name: Topic<T, unknown> },
  value: T,
  headers: RunHeaders,
  options: CallOptions,
): Promise<Message> {
  const stored = store(value ?? null, "a signal or a request");
  await validateStored(name, stored);
  await checkUpload(access, { id, value: stored.value }, options);
  return { inbox: topicName(name), storedSignal: { ...stored, ...storedHeaders(headers) } };
}

/** The fields of a body for a signal. A large value is uploaded, and a codec encodes the user's parts. */
export async function signalBodyOf(access: Access, signal: StoredSignal, options: CallOptions) {
  const { value, headers } = (await writeShared(codingOf(access, options), signal)) as StoredSignal;
  return { Data: value, Headers: headers, Code: {} };
}

/** If a start with a signal is refused for its size, the error should name the larger of the two values. */
function largerOf(id: string, input: Json, { inbox, storedSignal }: Message) {
  if (measure(input).bytesMax > measure(storedSignal.value).bytesMax)
    return { what: `the input of ${id}`, value: input };
  return { what: `the signal ${inbox}`, value: storedSignal.value };
}

/** Implements the methods `tell` and `ask` of a `RunHandle`. */
export function inboxVerbs(access: Access) {
  return {
    async tell<T = Json>(id: string, name: Topic<T, unknown>, value: T, options: TellOptions = {}): Promise<void> {
      const headers = { ...options.headers };
      await intercept(access.interceptors, "client", { kind: "tell", id, input: value, headers }, async () => {
        const message = await messageOf(access, { id, name }, value, headers, options);
        await sending(`the signal ${message.inbox}`, message.storedSignal.value, async () => {
          const Ahead = options.ahead ? true : undefined;
          const body = { Inbox: message.inbox, Ahead, ...(await signalBodyOf(access, message.storedSignal, options)) };
          await sendToRun(access, ["POST", runPath(id, "/tell")], options, { body });
        });
      });
    },

    async ask<T = Json>(id: string, name: Topic<T, unknown>, value: T, options: AskOptions = {}): Promise<Json> {
      const headers = { ...options.headers };
      return intercept(access.interceptors, "client", { kind: "tell", id, input: value, headers }, async () => {
        const message = await messageOf(access, { id, name }, value, headers, options);
        const reply = await sending(`the request ${message.inbox}`, message.storedSignal.value, () =>
          replyTo(access, id, message, options),
        );
        const read = (await readMessage(codingOf(access, options), reply as Json)) as unknown as AskReply;
        if ("why" in read) throw rejectionError(read);
        return restore(read) as Json;
      });
    },
  };
}

/** A long wait takes several requests. They have one Request-Id, so the run takes only one of them. */
async function replyTo(
  access: Access,
  id: string,
  { inbox, storedSignal }: Message,
  given: AskOptions,
): Promise<unknown> {
  const { wait = askWaitMs, requestId = access.newSeed(), ...others } = given;
  const options = { ...others, requestId };
  const endMs = access.clock.now() + limitMs(wait);
  const leftMs = () => Math.max(0, endMs - access.clock.now());
  const askHere = () => encodedRuns(access, options).ask(id, { name: inbox, storedSignal, waitMs: leftMs() });
  const body = { Name: inbox, ...(await signalBodyOf(access, storedSignal, options)) };
  for (;;) {
    try {
      const content = { body, waitMs: legOf(leftMs()) ?? 0 };
      const { Data } = await sendToRun<AnsweredOut>(access, ["POST", runPath(id, "/ask")], options, content);
      if (Data !== null) return Data;
    } catch (error) {
      if (isSlctError(error, "encoded") && access.codecs.length > 0) return askHere();
      if (!isSlctError(error, "not_ready") || leftMs() === 0) throw error;
      continue;
    }
    const details = { reason: "taken", RequestID: requestId };
    if (leftMs() === 0) throw new SlctError("timeout", takenText(id, inbox, requestId), { status: 504, details });
  }
}

export function startWithSignal(access: Access) {
  return {
    /** Implements `client.startAndTell`. The client wraps the result in a handle. */
    async startAndTell<Input, Output = Json, T = Json>(
      workflow: DefinitionRef<Input, Output> | string,
      input: Input,
      name: Topic<T, unknown>,
      value: T,
      options: StartAndTellOptions,
    ): Promise<Started<Output>> {
      const definition = refOf(workflow);
      if (definition.task ?? definition.to)
        throw new SlctError("bad_request", "client.startAndTell: needs a workflow. Tasks and objects have no inboxes");
      const { id: key, ifEnded, callback, request: _request, ...rest } = options;
      const { startAt, timeout, labels, priority, headers, ...limits } = rest;
      const id = runIdOf(definition.name, key);
      const data = Object.assign(
        newData(definition, access.newSeed(), storedInput(input)),
        present({ request: requestOf(options) }),
      );
      const start = { kind: "start" as const, id, input, headers: { ...headers } };
      const told = { kind: "tell" as const, id, input: value, headers: { ...headers } };
      const send = async () => {
        const message = await messageOf(access, { id, name }, value, told.headers, limits);
        await checkUpload(access, { id, value: data.input }, limits);
        const spawn = newSpawn(definition, id, data, {
          ...present({ startAt, timeout }),
          labels,
          priority,
          headers: start.headers,
        });
        const starting = { workflow: definition, spawn, ...present({ ifEnded, callback }) };
        const { what, value: larger } = largerOf(id, data.input, message);
        const done = await sending(what, larger, () => startWith(access, starting, message, limits));
        return done.Created === true;
      };
      return intercept(access.interceptors, "client", start, async () => ({
        id,
        created: await intercept(access.interceptors, "client", told, send),
      }));
    },
  };
}

async function startWith(
  access: Access,
  starting: Starting,
  message: Message,
  options: MutationOptions,
): Promise<ToldOut> {
  const { id, data } = starting.spawn;
  const Start = await startBodyOf(access, starting, options);
  // The node compares all other inputs. An ended run is replaced, or refuses the signal.
  if (data.input !== null && (access.codecs.length > 0 || isReference(Start.Input)))
    await refuseOtherStart(access, starting.spawn, { ...options, ignoresEnded: true });
  const body = { Inbox: message.inbox, ...(await signalBodyOf(access, message.storedSignal, options)), Start };
  return sendToRun(access, ["POST", runPath(id, "/tell")], options, { body, isLong: starting.ifEnded !== undefined });
}
