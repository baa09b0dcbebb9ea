/** Calls that repair a run under its own ID. */
import { runPath } from "../../../protocol/http/paths.ts";
import type { RetryOut } from "../../../protocol/http/runs.ts";
import {
  acceptedMax,
  objectionToPlan,
  repairsMax,
  type RepairRequest,
  type RepairVerb,
} from "../../../runs/format/repairs/repair.ts";
import type { Completion } from "../../../runs/format/run.ts";
import { shortened } from "../../../runs/format/values/shorten.ts";
import { writeShared } from "../../values/codecs/coding.ts";
import { ignoring, SlctError, writeError } from "../../values/errors.ts";
import { intercept } from "../../values/intercept.ts";
import { store } from "../../values/stored/json.ts";
import { codingOf, type Access } from "./access.ts";
import { encodedRuns, repairsHere } from "./encoded.ts";
import type { MutationOptions } from "../http/request.ts";
import { sendToRun } from "./routes.ts";

/** Options of `run.retry`. */
export interface RetryRunOptions extends MutationOptions {
  /**
   * Repeats everything from this point on, with new idempotency keys. It is the name of a step, a child workflow or a
   * queue, or an `Op` of the timeline. `end` repeats only the code after the last operation.
   */
  readonly from?: string;
  /**
   * In an open run, the steps in backoff try at once. This includes the children and activities that the run awaits.
   */
  readonly now?: boolean;
  /** Discards the signals that the run has read in the part that it repeats. Default: the run gets them again. */
  readonly dropSignals?: boolean;
  /** Accepts the risk that a refusal has named. */
  readonly force?: boolean;
  /** The names of the steps and child workflows that may be set aside without `force`, such as those of a `catch`. */
  readonly accept?: readonly string[];
  /** The `Plan` of a dry run. The call throws `plan_changed` if the repair would now do something else. */
  readonly ifPlan?: string | undefined;
  /** The timeline shows this reason, together with the name of the token. */
  readonly reason?: string;
}

/** Options of all repairs. */
export interface RepairOptions extends MutationOptions {
  /** The timeline shows this reason, together with the name of the token. */
  readonly reason?: string;
  /** Only tells what would happen. */
  readonly dryRun?: boolean;
  /** The `Plan` of a dry run. The call throws `plan_changed` if the repair would now do something else. */
  readonly ifPlan?: string | undefined;
  /** Accepts the risk that a refusal has named. */
  readonly force?: boolean;
}

/** Options of `run.resume` and `client.previewResume`. */
export interface ResumeOptions extends RepairOptions {
  /** The names of the steps and child workflows that may be set aside without `force`, such as those of a `catch`. */
  readonly accept?: readonly string[];
}

/** Options of `run.settle`. */
export interface SettleOptions extends ResumeOptions {}

/** Options of `run.reset`. */
export interface ResetOptions extends RepairOptions {
  /** The version of the workflow with which the run continues. Default: its own. */
  readonly version?: string | number;
  /** Discards the signals that the run has read since the step. Default: the run gets them again. */
  readonly dropSignals?: boolean;
}

/** What a settled step returns, or throws as a Failure. */
export type Settlement =
  { readonly value: unknown; readonly error?: never } | { readonly error: string | Error; readonly value?: never };

/** Implements the methods `retry`, `settle`, `reset` and `resume` of a `RunHandle`. */
export function repairVerbs(access: Access) {
  const warned = (done: RetryOut | undefined) => {
    for (const warning of done?.Warnings ?? []) access.warn(warning);
    return done;
  };
  return {
    retry: (id: string, options: RetryRunOptions = {}) =>
      intercept(access.interceptors, "client", { kind: "retry", id, input: options.from, headers: {} }, async () => {
        const asked = repair(access, ["retry", id], retryOf(options), options);
        return warned(await asked.catch(ignoring("not_failed"))) !== undefined;
      }),

    async settle(id: string, Step: string, outcome: Settlement, options: SettleOptions = {}): Promise<RetryOut> {
      return repair(access, ["settle", id], { Step, Stored: completionOf(outcome) }, options);
    },

    reset(id: string, From: string | undefined, options: ResetOptions = {}): Promise<RetryOut> {
      const { version, dropSignals } = options;
      const request = {
        From,
        CodeVersion: version?.toString(),
        DropSignals: Boolean(dropSignals),
      };
      return repair(access, ["reset", id], request, options);
    },

    async resume(id: string, options: ResumeOptions = {}): Promise<boolean> {
      return warned(await repair(access, ["resume", id], {}, options).catch(ignoring("ended")))?.Resumed === true;
    },
  };
}

export function retryOf({ from, now, dropSignals }: RetryRunOptions): RepairRequest {
  return { From: from, Now: Boolean(now), DropSignals: dropSignals === true };
}

export async function repair(
  access: Access,
  [verb, id]: readonly [RepairVerb, string],
  own: RepairRequest,
  options: ResumeOptions,
): Promise<RetryOut> {
  const Reason = options.reason ? shortened(options.reason, repairsMax.reasonLength) : undefined;
  const risks = { Force: options.force === true, Accept: acceptedOf(options), IfPlan: planIn(options) };
  const request = { ...own, ...risks, DryRun: Boolean(options.dryRun), Reason };
  if (repairsHere(access)) return encodedRuns(access, options).repair(verb, id, request);
  const Stored = own.Stored && (await writeShared(codingOf(access, options), own.Stored));
  const content = { body: { ...request, Stored }, isLong: true };
  return sendToRun(access, ["POST", runPath(id, `/${verb}`)], options, content);
}

/** @throws SlctError `bad_request` */
export function acceptedOf({ accept }: Pick<ResumeOptions, "accept">): readonly string[] | undefined {
  if (accept === undefined || (Array.isArray(accept) && accept.length <= acceptedMax)) return accept;
  throw new SlctError("bad_request", `\`accept\` must be a list of at most ${acceptedMax} names, such as ["notify"]`);
}

/** @throws SlctError `bad_request` */
export function planIn({ ifPlan }: Pick<RepairOptions, "ifPlan">): string | undefined {
  const objection = ifPlan === undefined ? undefined : objectionToPlan(ifPlan);
  if (objection !== undefined) throw new SlctError("bad_request", `\`ifPlan\` ${objection}`);
  return ifPlan;
}

function completionOf(outcome: Settlement): Completion {
  const given = Object(outcome) as Settlement;
  const { value, error } = given;
  const option = ["dryRun", "force", "accept", "ifPlan", "reason", "requestId"].find((name) => name in given);
  if (option !== undefined)
    throw new SlctError("bad_request", `run.settle: \`${option}\` belongs in the options, which follow the outcome`);
  if (error === undefined && "value" in given) return store(value, "the value of a step");
  if (error === undefined || value !== undefined)
    throw new SlctError("bad_request", "run.settle: needs either `{ value }` or `{ error }`");
  return { error: typeof error === "string" ? { message: error } : writeError(error) };
}
