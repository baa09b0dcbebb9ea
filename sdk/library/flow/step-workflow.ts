/** The workflow that executes one step of a flow: it calls the step's endpoint, within the step's limits. */
import { admitsAddresses, admitsHost, hostOf, readAllow } from "../../../protocol/addresses.ts";
import { durationText } from "../../../protocol/duration.ts";
import { parseExactly } from "../../../protocol/forms.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import type { Case, Fired } from "../../values/cases.ts";
import { Failure } from "../../values/errors.ts";
import type { DefinitionRef } from "../../values/reference.ts";
import { toStored } from "../../values/stored/json.ts";
import type { RunContext, Settled, StepContext } from "../../workflow/context.ts";
import { define, type Definition } from "../../workflow/definition.ts";
import { unlessClosed } from "../../workflow/operations/effects.ts";
import { activity } from "../activity.ts";
import { targetOf, type Endpoint, type Target } from "./endpoint.ts";
import { post, type HttpClient } from "./http.ts";
import {
  inputText,
  responseOf,
  type FlowReply,
  type MessageData,
  type StepInput,
  type StepInputData,
  type StoredInput,
} from "./message.ts";

export interface StepCall {
  readonly endpoint: Endpoint;
  readonly input: StoredInput;
}

/** An attempt of a step over HTTP, for logs, metrics and traces. */
export interface CallReport {
  readonly flow: string;
  readonly step: string;
  readonly uri: string;
  /** Number of the attempt, from 1. */
  readonly attempt: number;
}

/** How steps call HTTP endpoints. */
export interface CallOptions {
  /** Sends the requests to `http://` and `https://` endpoints. Without it, such steps fail with `no_client`. */
  readonly fetch?: HttpClient;
  /**
   * The private or local destinations that steps may call: host names, addresses and networks such as `10.0.0.0/8`.
   * A step with another one fails with `callback_blocked`. Default: only public addresses.
   * @remarks
   * A name server can change its answer between this check and the request. To prevent that, use a proxy that checks
   * addresses.
   */
  readonly allow?: readonly string[];
  /** Called before each attempt over HTTP. If it throws, the attempt fails. */
  readonly onCall?: (report: CallReport) => void;
}

/** The name by which flows start this workflow. */
export const stepRef: DefinitionRef<StepCall, MessageData> = { name: "flow.step", version: "2" };

export function stepWorkflow(options: CallOptions): Definition<StepCall, MessageData> {
  const { name, version } = stepRef;
  const { fetch: given, allow = [] } = options;
  const check = destinationCheck(allow);
  const fetch: HttpClient | undefined = given && ((url, init) => check(url).then(() => given(url, init)));
  const run = (p: RunContext, call: StepCall) => perform(p, call, { ...options, ...(fetch && { fetch }) });
  return { ...define(name, { version, migrate: () => ({}) }, run), mustEnd: true };
}

/** Reads large responses from the runs that have returned them. */
export async function readResponses(
  p: RunContext,
  replies: { readonly [step: string]: FlowReply },
): Promise<{ readonly [step: string]: MessageData }> {
  const read = Object.entries(replies).map(async ([step, one]) => {
    return [step, "from" in one ? await p.run<MessageData>(one.from).result() : one] as const;
  });
  return Object.fromEntries(await Promise.all(read));
}

async function perform(p: RunContext, { endpoint, input: stored }: StepCall, options: CallOptions) {
  const { responses, response, ...rest } = stored;
  const ofCompensation = response && (await readResponses(p, { response }));
  const input: StepInputData = { ...rest, responses: await readResponses(p, responses), ...ofCompensation };
  const target = targetOf(endpoint.uri);
  if (target.kind === "http") {
    const { timeout, retry = {} } = endpoint;
    const run = (context: StepContext) => {
      options.onCall?.({ flow: input.flow, step: input.step, uri: endpoint.uri, attempt: context.attempt });
      return post(target.url, input, context, options.fetch);
    };
    return p.step("post", run, { retry, ...(timeout !== undefined && { timeout }) });
  }
  const decoded = parseExactly(inputText(input), BigInt) as StepInput;
  checkInput(decoded);
  if (target.kind === "chan") return publish(p, target.chan, endpoint, decoded);
  return responseOf(await outputOf(p, target, endpoint, decoded));
}

/** Another party has made the responses in the input. So one that cannot be stored is no bug, and fails the step. */
function checkInput(input: StepInput): void {
  try {
    toStored(input, `the input of step ${input.step}`, "not_durable");
  } catch (cause) {
    throw new Failure((cause as Error).message, { code: "not_durable", cause });
  }
}

async function outputOf(
  p: RunContext,
  target: Extract<Target, { readonly kind: "activity" | "workflow" }>,
  endpoint: Endpoint,
  input: StepInput,
): Promise<Json> {
  const isActivity = target.kind === "activity";
  const { retry = {}, timeout = Infinity, heartbeat = Infinity } = endpoint;
  const ref: DefinitionRef<StepInput, Json> = isActivity
    ? activity<StepInput, Json>(target.queue, target.name, { retry, timeout, heartbeat })
    : { name: target.name, version: target.version };
  const { id, result } = p.spawn(ref, input);
  // An activity enforces its time limit itself.
  const cases = { output: result, ...(!isActivity && { late: limit(p, endpoint.timeout) }) };
  const r = await p.select(cases as Waits).catch((reason: Failure) => ({ tag: "cancelled", reason }) as const);
  if (r.tag === "output") return valueOf(r);
  // The step keeps running until the run that it has called ends, so that no earlier step is compensated before that.
  unlessClosed(() => p.run(id).cancel(r.tag === "late" ? "the step took too long" : r.reason.message));
  const end = await p.select({ output: result });
  if (r.tag === "late" && !end.ok) throw late(ref.name, endpoint.timeout, true);
  return valueOf(end);
}

type Waits = { readonly output: Case<Settled<Json>>; readonly late: Case<Fired> };

function valueOf(settled: Settled<Json>): Json {
  if (settled.ok) return settled.value;
  throw settled.error;
}

async function publish(p: RunContext, chan: string, { timeout }: Endpoint, input: StepInput): Promise<MessageData> {
  const sent = p.send<Json>(chan, input as unknown as Json);
  const r = await p.select({ sent, late: limit(p, timeout) });
  if (r.tag === "late") throw late(`channel ${chan}`, timeout);
  return { header: {}, body: "null" };
}

function limit(p: RunContext, timeout: Endpoint["timeout"]) {
  return timeout === undefined ? p.recv(null) : p.after(timeout);
}

function late(what: string, timeout: Endpoint["timeout"], maybeDone = false): Failure {
  const details = { Kind: "step", Details: null };
  return new Failure(`${what} took longer than ${durationText(timeout)}`, { code: "timeout", details, maybeDone });
}

interface Dns {
  lookup(host: string, options: { readonly all: true }): Promise<readonly { readonly address: string }[]>;
}

/**
 * Keeps the HTTP steps of flows from private addresses. Anybody who may start a flow chooses their URLs.
 *
 * Makes the check that precedes each request. It throws the Failure `callback_blocked`.
 * @throws TypeError if an entry is no host name, address or network
 */
function destinationCheck(entries: readonly string[]): (url: string) => Promise<void> {
  const allow = readAllow(entries);
  if ("wrong" in allow)
    throw new TypeError("flowWorkflows: each entry of `allow` is a host name, an address or a network");
  return async (url) => {
    const host = hostOf(new URL(url));
    if (allow.hosts.has(host) || (admitsHost(host, allow) && admitsAddresses(host, await addressesOf(host), allow)))
      return;
    const message =
      "the host of this step is private, local or reserved. To call it, list it in `allow` of flowWorkflows";
    throw new Failure(message, { code: "callback_blocked" });
  };
}

/** An edge platform may have no resolver. A name that this machine does not know can still be known to a proxy. */
async function addressesOf(host: string): Promise<readonly string[]> {
  const { process } = globalThis as { process?: { getBuiltinModule?: (name: string) => unknown } };
  const dns = process?.getBuiltinModule?.("node:dns/promises") as Dns | undefined;
  const found = await dns?.lookup(host, { all: true }).catch(() => []);
  return (found ?? []).map(({ address }) => address);
}
