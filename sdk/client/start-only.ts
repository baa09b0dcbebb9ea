/**
 * Starts runs for a token that has the right `start` and may not write them.
 *
 * A client stores the first data of a run itself, which such a token may not do. So after that refusal it lets the node build
 * the data, with `PUT /run/{id}`. The worker then treats the input as one from outside.
 */
import type { TokenOut } from "../../protocol/inspection.js";
import { runPath } from "../../protocol/paths.js";
import { isEnvelope, taskOf, type RunningData } from "../../runs/format/run.js";
import type { StartBody } from "../../protocol/runs.js";
import { checked } from "../values/channel.js";
import { isSlctError, SlctError } from "../values/errors.js";
import { inputOf } from "../values/json.js";
import type { MessageRef, Spawn } from "../values/start.js";
import type { Verdict } from "./other-input.js";
import type { CallOptions, Requester } from "./request.js";

export interface RunStart {
  readonly ref: MessageRef;
  readonly spawn: Spawn;
  /** The first data, after the codec and with references to its large values. */
  readonly written: unknown;
  readonly options: CallOptions & {
    readonly request?: unknown;
    readonly ifEnded?: unknown;
    readonly callback?: unknown;
  };
}

interface Outcome {
  readonly created: boolean;
  /** What the node has found, if it has compared the input with that of a run that exists. */
  readonly verdict?: Verdict;
}

/** `createState` is the usual way, and returns whether the run is new. */
type Create = (start: RunStart, createState: () => Promise<boolean>) => Promise<Outcome>;

export function runCreator(requester: Requester): Create {
  /** The rights of the token, as they were read after the last refusal. */
  let token: TokenOut | undefined;
  const startsOnly = ({ spawn }: RunStart) => {
    const { ID } = requester.transport.namespace.global({ ID: spawn.id });
    const covers = (prefix: string) => ID.startsWith(prefix);
    return token?.Start?.some(covers) === true && !token.Write.some(covers);
  };
  return async (start, createState) => {
    if (startsOnly(start) && (await objectionTo(start)) === undefined) return putRun(requester, start);
    try {
      return { created: await createState() };
    } catch (error) {
      if (!isSlctError(error, "forbidden")) throw error;
      token = await requester.call<TokenOut>("GET", "/token", callOf(start)).catch(() => undefined);
      if (!startsOnly(start)) throw error;
      const objection = await objectionTo(start);
      if (objection === undefined) return putRun(requester, start);
      const message = `The token ${token?.Name} may only start ${start.spawn.id}. It needs the right write for ${objection}.`;
      throw new SlctError("forbidden", message, { status: 403 });
    }
  };
}

function callOf({ options: { signal } }: Pick<RunStart, "options">): CallOptions {
  return signal === undefined ? {} : { signal };
}

/** Names a part of the start that `PUT /run/{id}` cannot do, or would do with another result. */
async function objectionTo({ ref, spawn: { data, to }, written, options }: RunStart): Promise<string | undefined> {
  const { timeout, heartbeat, retry } = taskOf(data) ?? {};
  if (to !== undefined) return "a message to an object";
  if (options.ifEnded !== undefined) return "a restart";
  if (options.callback !== undefined) return "a callback";
  if (isEnvelope(written)) return 'a codec that encodes the whole run. Give the codec covers: "all"';
  if ((timeout ?? heartbeat ?? retry) !== undefined) return "the options of an activity";
  if (data.raw === "outside") return undefined;
  const advice = "Give the input as JSON that the schema takes, with external(workflow)";
  if (data.dates !== undefined) return `an input with dates. ${advice}`;
  return (await survivesSchema(ref, data)) ? undefined : `an input that its schema would convert again. ${advice}`;
}

async function survivesSchema({ accepts }: MessageRef, data: RunningData): Promise<boolean> {
  if (accepts === undefined) return true;
  const input = data.task ? taskOf(data)?.input : inputOf(data);
  try {
    const output = await checked(accepts, input, { what: "the input" });
    return JSON.stringify(output, inOrder) === JSON.stringify(input, inOrder);
  } catch {
    return false;
  }
}

/** Sorts the fields of objects, because a schema may return them in its own order. */
function inOrder(_: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([one], [other]) => (one < other ? -1 : 1)));
}

/** @throws SlctError `exists` if the start has a `request`, and the run has another input */
async function putRun(requester: Requester, { spawn, written, options }: RunStart): Promise<Outcome> {
  const data = written as RunningData;
  const task = taskOf(data);
  const body: StartBody = {
    ...(task
      ? { Activity: task.activity, Input: task.input }
      : { CodeVersion: data.version || undefined, Input: data.none ? undefined : data.input }),
    StartAt: spawn.startAt,
    Timeout: data.timeoutMs === undefined || data.timeoutFrom === "definition" ? undefined : `${data.timeoutMs}ms`,
    Labels: spawn.labels,
    Priority: spawn.priority,
    Headers: data.headers,
  };
  try {
    // A body that is a string gets no namespace. That is right here, because this body has no names of states.
    const content = { body: JSON.stringify(body) };
    const { status, headers } = await requester.send("PUT", runPath(spawn.id), callOf({ options }), content);
    const isOther = headers.get("slct-warning")?.split(", ").includes("other-input");
    return { created: status === 201, verdict: isOther ? "other" : "fine" };
  } catch (error) {
    if (isSlctError(error, "exists") && options.request === undefined) return { created: false, verdict: "other" };
    throw error;
  }
}
