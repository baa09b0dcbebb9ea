/**
 * Endpoints: where a step of a flow is done.
 *
 * | URI | what happens |
 * |---|---|
 * | `activity://queue/name`, or `queue.name` | calls the activity |
 * | `process://name/version` | calls the workflow |
 * | `chan://name` | sends the input on the channel; the step succeeds when somebody has received it |
 * | `http://…`, `https://…` | posts the input, and returns the response |
 */
import type { Duration } from "../../values/duration.ts";
import { Failure } from "../../values/errors.ts";
import { checkWorkflowName, type DefinitionRef } from "../../values/reference.ts";
import { storedLimits, type Activity } from "../activity.ts";
import type { RetryPolicy } from "../../workflow/context.ts";
import type { StepInput } from "./message.ts";

/**
 * Where a step is done, and its limits. `uri` is one of `activity://queue/name` (or `queue.name`),
 * `process://name/version`, `chan://name`, `http://…` and `https://…`.
 */
export interface Endpoint {
  readonly uri: string;
  /** Time for one attempt. For `chan://`, time to wait for a receiver. */
  readonly timeout?: Duration;
  /** For activities: the longest time without a heartbeat. */
  readonly heartbeat?: Duration;
  /**
   * The retries of activities and HTTP calls. The default is the same as for `p.step`. Workflows and channels are not
   * retried.
   */
  readonly retry?: Omit<RetryPolicy, "never"> & { readonly never?: readonly string[] };
}

/** An endpoint, its URI, an activity with its limits, or a workflow. What it calls gets a {@link StepInput}. */
export type EndpointLike =
  string | Endpoint | Activity<StepInput<never>, unknown> | DefinitionRef<StepInput<never>, unknown>;

export type Target =
  | { readonly kind: "activity"; readonly name: string; readonly queue: string }
  | { readonly kind: "workflow"; readonly name: string; readonly version: string }
  | { readonly kind: "chan"; readonly chan: string }
  | { readonly kind: "http"; readonly url: string };

/** @throws Failure `bad_endpoint` */
export function endpointOf(like: EndpointLike): Endpoint {
  const endpoint = written(like);
  targetOf(endpoint.uri);
  return endpoint;
}

/** @throws Failure `bad_endpoint` */
export function targetOf(uri: string): Target {
  const [, scheme, rest = ""] = /^([a-z]+):\/\/(.+)$/.exec(uri) ?? [];
  if (scheme === "chan") return { kind: "chan", chan: rest };
  if ((scheme === "http" || scheme === "https") && URL.canParse(uri)) return { kind: "http", url: uri };
  const parts = scheme === undefined ? /^(.+)\.([^.]+)$/.exec(uri) : /^([^/]+)\/(.+)$/.exec(rest);
  const [, owner = "", name = ""] = parts ?? [];
  try {
    checkWorkflowName(owner);
  } catch (cause) {
    throw bad(uri, cause);
  }
  if (scheme === "process") return { kind: "workflow", name: owner, version: name };
  if (scheme === "activity" || scheme === undefined) return { kind: "activity", queue: owner, name };
  throw bad(uri);
}

function bad(uri: string, cause?: unknown): Failure {
  return new Failure(`no endpoint: ${JSON.stringify(uri)}`, { code: "bad_endpoint", cause });
}

function written(like: EndpointLike): Endpoint {
  if (typeof like === "string") return { uri: like };
  if ("uri" in like) return like;
  if ("queue" in like) {
    const { queue, activity, options } = like;
    return { uri: `activity://${queue}/${activity}`, ...storedLimits({ retry: {}, ...options }) };
  }
  const { name, version, wrap } = like;
  if (wrap !== undefined) throw bad(`${name}, whose input is made from another one`);
  return { uri: `process://${name}/${version}` };
}
