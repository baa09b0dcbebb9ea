/** Sends signals and requests to a run, after checking their values with the schema. */
import { withRestart } from "../../runs/format/start.js";
import type { Json, StateOut } from "../../protocol/responses.js";
import { askWaitMs, type AskReply } from "../../runs/format/ask.js";
import type { RunHeaders } from "../../runs/format/run.js";
import { ask } from "../../runs/requests/ask.js";
import { startAndTell } from "../../runs/requests/start-and-tell.js";
import { tell, type Message } from "../../runs/requests/tell.js";
import { validateStored } from "../values/channel.js";
import { readMessage } from "../values/coding.js";
import { limitMs, type Duration } from "../values/duration.js";
import { SlctError } from "../values/errors.js";
import { intercept } from "../values/intercept.js";
import { copyOfInput, restore, store } from "../values/json.js";
import { runIdOf, type DefinitionRef } from "../values/reference.js";
import { rejectionError } from "../values/shape.js";
import { sending, survey } from "../values/size.js";
import { newData, newSpawn, refOf, storedHeaders, type RunOptions, type Started } from "../values/start.js";
import { topicName, type Topic } from "../values/topics.js";
import { codingOf, serviceOf, type Access } from "./access.js";
import { withDefinition } from "./limits.js";
import { compareInput } from "./other-input.js";
import { checkUpload } from "./plain-uploads.js";
import type { CallOptions, MutationOptions } from "./request.js";

/** Options of `run.tell`. */
export interface TellOptions extends MutationOptions {
  /** Strings that the run gets together with the value. */
  readonly headers?: Readonly<RunHeaders>;
}

/** Options of `run.ask`. A repetition with the same `requestId` gets the first reply. */
export interface AskOptions extends TellOptions {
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
}

/** A signal waits at most this long for the name of its sender's token. */
const nameMsMax = 1000;

/** Checks a value with its schema. */
async function messageOf<T>(
  access: Access,
  { id, name }: { readonly id: string; readonly name: Topic<T, unknown> },
  value: T,
  headers: RunHeaders,
  options: CallOptions,
) {
  const stored = store(value ?? null, "a signal or a request");
  await validateStored(name, stored);
  await checkUpload(access, { id, value: stored.value }, options);
  const storedSignal = { ...stored, ...storedHeaders(headers) };
  return { inbox: topicName(name), storedSignal, from: await access.tokenName({ ...options, timeoutMs: nameMsMax }) };
}

/** If a start with a signal is refused for its size, the error should name the larger of the two values. */
function largerOf(id: string, input: Json, { inbox, storedSignal }: Pick<Message, "inbox" | "storedSignal">) {
  if (survey(input).bytesMax > survey(storedSignal.value).bytesMax) return { what: `the input of ${id}`, value: input };
  return { what: `the signal ${inbox}`, value: storedSignal.value };
}

/** The verbs `tell` and `ask` of a handle. handles.ts describes them. */
export function inboxVerbs(access: Access) {
  return {
    async tell<T = Json>(id: string, name: Topic<T, unknown>, value: T, options: TellOptions = {}): Promise<void> {
      const { requestId, ...others } = options;
      const headers = { ...options.headers };
      await intercept(access.interceptors, "client", { kind: "tell", id, input: value, headers }, async () => {
        const message = await messageOf(access, { id, name }, value, headers, others);
        await sending(`the signal ${message.inbox}`, message.storedSignal.value, () =>
          tell(serviceOf(access, others), id, { ...message, requestId, isForAnyState: true }),
        );
      });
    },

    async ask<T = Json>(id: string, name: Topic<T, unknown>, value: T, options: AskOptions = {}): Promise<Json> {
      const { requestId, wait = askWaitMs, ...others } = options;
      const headers = { ...options.headers };
      return intercept(access.interceptors, "client", { kind: "tell", id, input: value, headers }, async () => {
        const { inbox, ...message } = await messageOf(access, { id, name }, value, headers, others);
        const asking = { ...message, name: inbox, requestId, waitMs: limitMs(wait) };
        const reply = await sending(`the request ${inbox}`, message.storedSignal.value, () =>
          ask(serviceOf(access, others), id, asking),
        );
        const read = (await readMessage(codingOf(access, others), reply as unknown as Json)) as unknown as AskReply;
        if ("why" in read) throw rejectionError(read);
        return restore(read) as Json;
      });
    },
  };
}

/** It names no run, because all calls of such code have the same mistake. */
function keptInputText(name: string): string {
  const advice = "Put what differs between the calls into the signal";
  return `client.startAndTell: a run of ${name} exists with another input, so it gets only the signal. ${advice}`;
}

export function startWithSignal(access: Access) {
  return {
    /** handles.ts has the signatures that users see. */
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
      const { id: key, ifEnded, callback: URI, requestId, ...rest } = options;
      const { startAt, timeout, labels, priority, headers, ...limits } = rest;
      const id = runIdOf(definition.name, key);
      const data = withRestart(newData(definition, access.newSeed(), copyOfInput(input)), ifEnded);
      const start = { kind: "start" as const, id, input, headers: { ...headers } };
      const told = { kind: "tell" as const, id, input: value, headers: { ...headers } };
      const times = { ...(startAt !== undefined && { startAt }), ...(timeout !== undefined && { timeout }) };
      const send = async () => {
        const service = serviceOf(access, limits);
        const message = await messageOf(access, { id, name }, value, told.headers, limits);
        await checkUpload(access, { id, value: data.input }, limits);
        const spawn = newSpawn(definition, id, data, { ...times, labels, priority, headers: start.headers });
        const callback = URI === undefined ? undefined : { Type: 1 as const, URI };
        const call = { ...message, run: await withDefinition(service, spawn), callback, ifEnded, requestId };
        const { what, value: larger } = largerOf(id, data.input, message);
        let state: StateOut | undefined;
        const listeners = { onRead: (found: StateOut) => (state = found), onReuse: access.warn };
        const created = await sending(what, larger, () => startAndTell(service, call, listeners));
        const mayBeLost = !created && data.input !== null;
        if (mayBeLost && (await compareInput(access, spawn, { state })) === "other")
          access.warn(keptInputText(definition.name));
        return created;
      };
      return intercept(access.interceptors, "client", start, async () => ({
        id,
        created: await intercept(access.interceptors, "client", told, send),
      }));
    },
  };
}
