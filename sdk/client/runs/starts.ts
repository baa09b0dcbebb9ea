/** Starts runs. The node builds a run from the body that this file makes, and compares it with one that exists. */
import { present } from "../../../protocol/frozen/present.ts";
import { fingerprint } from "../../../protocol/frozen/fingerprint.ts";
import { inboxChannel } from "../../../protocol/names.ts";
import { runPath } from "../../../protocol/http/paths.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import type { BriefOut } from "../../../protocol/http/runs.ts";
import type { HistoryLink } from "../../../runs/format/values/history.ts";
import { taskOf, type RunningData } from "../../../runs/format/run.ts";
import type { Start } from "../../../runs/format/start.ts";
import { writeSent, writeShared } from "../../values/codecs/coding.ts";
import { isSlctError, SlctError } from "../../values/errors.ts";
import { intercept } from "../../values/intercept.ts";
import { storedInput, inputOf, toStored } from "../../values/stored/json.ts";
import { runIdOf, type DefinitionRef } from "../../values/reference.ts";
import { applySchema } from "../../values/schemas.ts";
import { sending } from "../../values/stored/size.ts";
import { newData, newSpawn, refOf, type MessageRef, type RunOptions } from "../../values/start.ts";
import type { Spawn, Started } from "../../values/start.ts";
import type * as web from "../../values/web.ts";
import { codingOf, type Access } from "./access.ts";
import { conflictText, fingerprinted } from "../../../runs/format/values/input-hash.ts";
import { encodedRuns } from "./encoded.ts";
import { historyOption } from "./histories.ts";
import { checkUpload } from "./plain-uploads.ts";
import type { CallOptions } from "../http/request.ts";
import { sendToRun } from "./routes.ts";

/** Options of the start of a run. */
export interface StartOptions extends RunOptions {
  /**
   * The key of the run: `17` starts `order/17`. A second start with the same key has no effect. Default: a random key.
   */
  readonly id?: string;
  /**
   * With `restart`, an ended run with this key is deleted, and a new one starts. A run with a failed compensation
   * throws `owed`.
   */
  readonly ifEnded?: "restart";
  /** The URL of a `serve` handler, which the service calls to execute the run. Default: a worker polls for the run. */
  readonly callback?: string;
  /**
   * A value that identifies this start, such as the body of your HTTP request. If the run was started with another one,
   * the call throws `exists`. Default: the input.
   */
  readonly request?: Json;
  /** Aborts the call. The run may have started anyway. */
  readonly signal?: web.AbortSignal;
}

/** A start before its values are encoded. */
export interface Starting extends Pick<StartOptions, "ifEnded" | "callback"> {
  readonly workflow: MessageRef;
  readonly spawn: Spawn;
}

export function startCalls(access: Access) {
  /** Implements `client.start`. The client wraps the result in a handle. */
  async function start<Input, Output>(
    given: (DefinitionRef<Input, Output> & MessageRef) | string,
    input?: Input,
    options: StartOptions = {},
  ): Promise<Started<Output>> {
    const workflow = refOf(given);
    const { id: key = crypto.randomUUID(), ifEnded, callback, signal } = options;
    const id = runIdOf(workflow.name, key, workflow.to?.prefix);
    const request = requestOf(options);
    const link = (options as { readonly [historyOption]?: HistoryLink })[historyOption];
    const data = Object.assign(
      newData(workflow, access.newSeed(), storedInput(input)),
      present({ input: link, request }),
    );
    const headers = { ...options.headers };
    const limits = signal === undefined ? {} : { signal };
    return intercept(access.interceptors, "client", { kind: "start", id, input, headers }, async () => {
      const spawn = newSpawn(workflow, id, data, Object.assign({}, options, { headers }));
      const upload = { id, value: data.input, activity: taskOf(data)?.activity };
      await checkUpload(access, upload, limits);
      const starting = { workflow, spawn, ...present({ ifEnded, callback }) };
      const done = await sending(`the input of ${id}`, data.input, () => send(access, starting, limits));
      if (done.Changed) return { id, created: true };
      // A chat finds out by itself whether the run that exists has its message.
      const isOfChat = historyOption in options && request === undefined;
      if (!isOfChat) await refuseOtherStart(access, spawn, { ...limits, seen: done.Conflict });
      return { id, created: false };
    });
  }

  return { start };
}

async function send(access: Access, starting: Starting, options: CallOptions): Promise<BriefOut> {
  const { workflow, spawn, ifEnded } = starting;
  // A node cannot encode the inputs that it would make for a message and its object.
  if (spawn.to && access.codecs.length > 0)
    return encodedRuns(access, options).start(spawn.id, startOf(starting, spawn.data)).catch(withRightOfCodec);
  const put = (body: object) =>
    sendToRun<BriefOut>(access, ["PUT", runPath(spawn.id)], options, {
      body,
      query: { brief: true },
      isLong: ifEnded !== undefined,
    });
  const body = await startBodyOf(access, starting, options);
  return put(body).catch(async (error: unknown) => {
    // With a token that may only start, every input counts as one from outside. So the client must check it.
    const schema = spawn.data.raw === "code" && schemaOf(workflow);
    if (!schema || !isSlctError(error, "forbidden") || error.details["reason"] !== "typed_input") throw error;
    const { data } = spawn;
    await applySchema(schema, inputOf(data.task ? { input: taskOf(data)?.input ?? null } : data), "code", {
      what: "the input",
    });
    return put({ ...body, Code: { ...body.Code, raw: "outside" } });
  });
}

/** The client has written the run itself, which the right `start` does not allow. */
function withRightOfCodec(error: unknown): never {
  if (!isSlctError(error, "forbidden")) throw error;
  const advice = "With a codec, the right start covers only workflows and activities.";
  throw new SlctError("forbidden", `${error.message} ${advice}`, { status: 403, details: error.details });
}

/** The body for a node. Its large values are uploaded, and a codec has encoded the user's parts. */
export async function startBodyOf(access: Access, starting: Starting, options: CallOptions) {
  const { data, to, startAt } = starting.spawn;
  const coding = codingOf(access, options);
  const written =
    to && startAt === undefined
      ? { ...data, input: await writeSent(coding, inboxChannel(to.id), data.input) }
      : ((await writeShared(coding, data)) as RunningData);
  const start = startOf(starting, written);
  return Object.assign(start, { Timeout: start.Timeout && `${start.Timeout}ms` });
}

export function startOf({ workflow, spawn, ifEnded, callback }: Starting, data: RunningData): Start {
  const { seed, raw, request, defaults, timeoutFrom } = data;
  const { activity, input, ...options } = taskOf(data) ?? {
    activity: undefined,
    input: data.none ? undefined : data.input,
  };
  return {
    Input: input,
    Activity: activity,
    CodeVersion: activity === undefined ? data.version || undefined : undefined,
    StartAt: spawn.startAt,
    Timeout: data.timeoutMs,
    Labels: spawn.labels,
    Priority: spawn.priority,
    Headers: data.headers,
    Callback: callback === undefined ? undefined : { Type: 1, URI: callback },
    IfEnded: ifEnded,
    Code: present({
      seed,
      raw,
      request,
      defaults,
      timeoutFrom,
      needs: defaults ? undefined : spawn.limits?.needs(),
      isSent: spawn.to && true,
      options: activity === undefined ? undefined : options,
      hasSchema: schemaOf(workflow) && true,
    }),
  };
}

export function requestOf({ request }: Pick<StartOptions, "request">): string | undefined {
  return request === undefined ? undefined : fingerprint(JSON.stringify(fingerprinted(toStored(request, "`request`"))));
}

/**
 * Compares a start with the one that has created its run. The client looks for itself if a codec or the store of large
 * values hides the inputs from the node.
 * @param options `seen` is what the node has found
 * @throws SlctError `exists`
 */
export async function refuseOtherStart(
  access: Access,
  spawn: Spawn,
  {
    seen,
    ignoresEnded,
    ...options
  }: CallOptions & { readonly seen?: BriefOut["Conflict"]; readonly ignoresEnded?: true },
): Promise<void> {
  const conflict =
    seen && access.codecs.length === 0 ? seen : await encodedRuns(access, options).conflictOf(spawn, { ignoresEnded });
  const message = conflictText(spawn.id, conflict ?? seen);
  if (message !== undefined) throw new SlctError("exists", message, { status: 409 });
}

/** The schema of a workflow, a handler or an activity. */
function schemaOf({ accepts, options }: MessageRef & { readonly options?: Pick<MessageRef, "accepts"> }) {
  return accepts ?? options?.accepts;
}
