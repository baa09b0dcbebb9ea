/**
 * Calls that repair a run under its own ID. They execute runs/requests/ in the client, because only a client has the
 * codecs.
 */
import type { Json } from "../../protocol/responses.js";
import type { RetryOut } from "../../protocol/runs.js";
import type { Completion } from "../../runs/format/run.js";
import type { Hold } from "../../runs/format/forks.js";
import { announceCompensations, holdOfWork, type Announcement } from "../../runs/requests/forks/holds.js";
import type { Member } from "../../runs/rules/fork-holds.js";
import type * as repair from "../../runs/requests/repair.js";
import { reset } from "../../runs/requests/reset.js";
import { resumeRun } from "../../runs/requests/resume.js";
import {
  continueCancelled,
  continueLate,
  type ChildrenOutcome,
  type Late,
  type Wanted,
} from "../../runs/requests/rewind/cancelled-children.js";
import type { StateApi } from "../../runs/requests/service.js";
import { settle } from "../../runs/requests/settle.js";
import { checkChange } from "../../runs/requests/states.js";
import type { Codecs } from "../values/codec.js";
import { ignoring, SlctError, writeError } from "../values/errors.js";
import { store } from "../values/json.js";
import { accessOf, serviceOf, type Access } from "./access.js";
import type { CallOptions, MutationOptions } from "./request.js";

/** Options of `run.resume`, and of the other repairs. */
export interface RepairOptions extends MutationOptions {
  /** The timeline shows this reason, together with the name of the token. */
  readonly reason?: string;
  /** Only tells what would happen. */
  readonly dryRun?: boolean;
}

/** Options of `run.settle`. */
export interface SettleOptions extends RepairOptions {
  /** Accepts the risk that a refusal has named. */
  readonly force?: boolean;
}

/** Options of `run.reset`. */
export interface ResetOptions extends SettleOptions {
  /** The version of the workflow with which the run continues. Default: its own. */
  readonly version?: string | number;
  /** Discards the signals that the run has read since the step. Default: the run gets them again. */
  readonly dropSignals?: boolean;
}

/** What a settled step returns, or throws as a Failure. */
export type Settlement =
  { readonly value: unknown; readonly error?: never } | { readonly error: string | Error; readonly value?: never };

/** The verbs `settle`, `reset` and `resume` of a handle. handles.ts describes them. */
export function repairVerbs(access: Access) {
  return {
    async settle(
      id: string,
      step: string,
      outcome: Settlement,
      { force: isForced, ...options }: SettleOptions = {},
    ): Promise<RetryOut> {
      const service = serviceOf(access, options);
      checkChange(service, id, "settle");
      return settle(service, id, {
        step,
        isForced,
        outcome: completionOf(outcome),
        ...(await repairOf(access, options)),
      });
    },

    async reset(
      id: string,
      step: string | undefined,
      { force: isForced, ...options }: ResetOptions = {},
    ): Promise<RetryOut> {
      const service = serviceOf(access, options);
      checkChange(service, id, "reset");
      const own = { from: step, version: options.version?.toString(), dropsSignals: options.dropSignals, isForced };
      return reset(service, id, { ...own, ...(await repairOf(access, options)) });
    },

    async resume(id: string, options: RepairOptions = {}): Promise<boolean> {
      const service = serviceOf(access, options);
      const reader = access.codecs.length > 0 ? service : withoutDecoding(service);
      const done = await resumeRun(reader, id, await repairOf(access, options)).catch(ignoring("ended"));
      for (const warning of done?.Warnings ?? []) access.warn(warning);
      return done?.Resumed === true;
    },
  };
}

export type { ChildrenOutcome };

type WorkerCallOptions = CallOptions & { readonly codecs: Codecs };

/** Lets a worker complete a rewind through a client, with the worker's own codecs. */
export function continueChildrenOf(
  client: object,
  wanted: Wanted,
  options: WorkerCallOptions,
): Promise<ChildrenOutcome> {
  return continueCancelled(serviceForWorker(client, options), wanted);
}

/** Lets a worker continue a child that the code starts again, in the same way. */
export function continueLateChildOf(client: object, late: Late, options: WorkerCallOptions): Promise<void> {
  return continueLate(serviceForWorker(client, options), late);
}

/** Lets a worker ask whether a fork may continue, in the same way. */
export function holdOfWorkOf(
  client: object,
  fork: Member,
  readsOriginals: boolean,
  options: WorkerCallOptions,
): Promise<Hold | undefined> {
  return holdOfWork(serviceForWorker(client, options), fork, readsOriginals);
}

/** Lets a worker tell the forks and the originals of a run of its compensations, in the same way. */
export function announceCompensationsOf(
  client: object,
  member: Member,
  announcement: Announcement,
  options: WorkerCallOptions,
): Promise<Hold | undefined> {
  return announceCompensations(serviceForWorker(client, options), member, announcement);
}

function serviceForWorker(client: object, { codecs, ...options }: WorkerCallOptions): StateApi {
  const service = serviceOf({ ...(accessOf(client) as Access), codecs }, options);
  // A host never has a codec, so waiting for a key would never end.
  return codecs.length > 0 ? service : withoutDecoding(service);
}

/** This service sees an encoded run as a node does. */
function withoutDecoding(service: StateApi): StateApi {
  if (service.codec === undefined) return service;
  const codec = { ...service.codec, decode: (value: Json | undefined) => Promise.resolve(value) };
  return { ...service, codec };
}

export async function repairOf(access: Access, options: RepairOptions): Promise<repair.RepairOptions> {
  const { dryRun: isDryRun, reason, requestId, ...others } = options;
  return { isDryRun, reason, requestId, by: isDryRun ? undefined : await access.tokenName(others) };
}

function completionOf(outcome: Settlement): Completion {
  const given = Object(outcome) as Settlement;
  const { value, error } = given;
  const option = ["dryRun", "force", "reason", "requestId"].find((name) => name in given);
  if (option !== undefined)
    throw new SlctError("bad_request", `run.settle: \`${option}\` belongs in the options, which follow the outcome`);
  if (error === undefined && "value" in given) return store(value, "the value of a step");
  if (error === undefined || value !== undefined)
    throw new SlctError("bad_request", "run.settle: needs either `{ value }` or `{ error }`");
  return { error: typeof error === "string" ? { message: error } : writeError(error) };
}
