/**
 * The check before a deployment: replays the runs of a cluster with new code. This file chooses the runs.
 */
import type { StateOut } from "../../../protocol/http/responses.ts";
import { markLabel } from "../../../protocol/labels.ts";
import type { Client } from "../../client.ts";
import { accessOf, codecsOf } from "../../client/runs/access.ts";
import { codecKind } from "../../client/checks.ts";
import { heldCodecs } from "../../client/clock.ts";
import { queuesOf, type Implementation } from "../../library/activity.ts";
import type { AnyDefinition } from "../../workflow/definition.ts";
import { SlctError, ignoring } from "../../values/errors.ts";
import { atLeast, callable, isRecord, kind, listOf, problemsOf, record, required, text } from "../../values/options.ts";
import type { KindsOf } from "../../values/options.ts";
import type * as web from "../../values/web.ts";
import { readBytesMaxOf, type Runnable } from "../registry.ts";
import type { ReplayOptions } from "../repairs/replay.ts";
import { Reader } from "./reading.ts";
import { reportOf, type CheckCounts, type CheckReport } from "./report.ts";
import { planningTypes, Survey } from "./survey.ts";
import type { Usage } from "./usage.ts";

/** Options of {@link check}. */
export interface CheckOptions extends ReplayOptions {
  /** A client of the cluster. It needs only the right to read. */
  readonly client: Client;
  /** All that the workers will have after the deployment: workflows in all their versions, objects and windows. */
  readonly workflows: readonly (Runnable | Implementation | { readonly workflows: readonly Runnable[] })[];
  /** With them, open tasks of their queues are checked too. */
  readonly activities?: readonly Implementation[];
  /** Checks only these workflows. Default: all, so that the check notices a workflow that you have dropped. */
  readonly types?: readonly string[];
  /** Leaves out these workflows, because other workers execute them. */
  readonly ignore?: readonly string[];
  /** How many completed runs are replayed of each version that has open ones. Default 100. */
  readonly samples?: number;
  /** Called after each run. `total` is the number of open states when the check began. */
  readonly onProgress?: (progress: CheckCounts & { readonly total: number }) => void;
  /** Aborts the check. */
  readonly signal?: web.AbortSignal;
}

const defaults = { samples: 100, foreignMs: 2000 } as const;
/** The most runs whose journals are in memory at the same time. */
const parallelMax = 8;
const failedMax = 1000;
/** For each sample, this many ended runs of a workflow are searched for those of an old version. */
const searchedPerSample = 50;
/** Completed runs of any version that are replayed to find calls of `p.since`. */
const scoutsMax = 10;

const definition = kind("a definition", (value) => isRecord(value) && ("run" in value || "workflows" in value));
const checkKinds: KindsOf<CheckOptions> = {
  client: required(record),
  workflows: required(listOf("workflows", definition)),
  activities: listOf("results of `implement`", definition),
  types: listOf("names of workflows", text),
  ignore: listOf("names of workflows", text),
  interceptors: listOf("interceptors", record),
  samples: atLeast(0),
  foreignMs: atLeast(0),
  codec: codecKind,
  onProgress: callable,
  signal: record,
};

/**
 * Replays all open runs, and the last completed and failed ones, with the code of the next deployment. It only reads,
 * and returns the report that `slct run check` prints with `-o json`.
 * ```ts
 * const { ok, findings } = await check({ client, workflows: [order, billing] });
 * ```
 * @throws SlctError `bad_request` for wrong options, and the errors of requests
 * @see docs/sdk/changing-code.md#check-before-you-deploy
 */
export async function check(options: CheckOptions): Promise<CheckReport> {
  const problems = problemsOf(options, checkKinds);
  if (options.types?.length === 0) problems.push("`types` is empty, so nothing would be checked");
  if (problems.length > 0) throw new SlctError("bad_request", `check: ${problems.join("; ")}`);
  const { client, types, ignore = [], interceptors = [], signal, onProgress } = options;
  const { samples = defaults.samples, foreignMs = defaults.foreignMs } = options;
  const codecs = heldCodecs(codecsOf({ codec: options.codec, client }), accessOf(client)?.clock);
  const definitions = definitionsOf(options);
  const reader = new Reader(client, codecs, signal ? { signal } : {}, readBytesMaxOf(definitions));
  // A misspelt name would pass every check.
  const unknown = types?.find((type) => definitions.every(({ name }) => name !== type));
  if (unknown !== undefined && (await reader.countOpen({ type: unknown })) === 0)
    throw new SlctError("bad_request", `check: neither the code nor an open run has the workflow ${unknown}`);
  const covers = (type: string) => !ignore.includes(type) && (types?.includes(type) ?? true);
  const surroundings = { foreignMs, interceptors, isEncoded: codecs.length > 0 };
  const survey = new Survey({ definitions, reader, covers, surroundings });

  const filters = types ? Array.from(new Set(types), (type) => ({ type })) : [{}];
  let total = 0;
  for (const filter of filters) total += await reader.countOpen(filter);
  const each = (states: AsyncIterable<StateOut>, judge: (state: StateOut) => Promise<void>) =>
    inParallel(states, async (state) => {
      signal?.throwIfAborted();
      await judge(state);
      onProgress?.({ ...survey.counts, total });
    });

  for (const filter of filters) await each(reader.open(filter), (state) => survey.open(state));
  // A token for some workflows may not cover the schedules.
  for (const type of planningTypes.filter((one) => types?.includes(one) === false))
    await each(reader.open({ type }), (state) => survey.open(state)).catch(ignoring("forbidden"));
  for (const [type, usage] of survey.usages)
    await each(completedRuns(reader, { type, usage, samples }), (state) => survey.completed(state, usage));
  for (const filter of filters) {
    const failed = reader.newest({ ...filter, status: "failed" }, (count) => count < failedMax);
    await each(failed, async (state) => (state.Labels?.[markLabel] === "owed" ? undefined : survey.failed(state)));
    // All runs with a failed compensation count. They need a list of their own, because some of them were cancelled.
    const owing = reader.newest({ ...filter, labels: { [markLabel]: "owed" } }, () => true);
    await each(owing, (state) => survey.failed(state));
  }

  const findings = survey.finish();
  const declared = await reader.definitions();
  for (const [name, usage] of survey.usages) {
    const served = usage.calls.size > 0 ? await reader.servedVersions(name) : [];
    findings.push(...usage.findings(served), ...usage.limitFindings(declared));
  }
  return reportOf(findings, survey.counts);
}

function definitionsOf({ workflows, activities = [] }: CheckOptions): readonly AnyDefinition[] {
  const all = [...workflows, ...activities];
  const own = all.flatMap((one) => {
    if ("workflows" in one) return one.workflows;
    return "activity" in one ? [] : [one];
  });
  return [...(own as AnyDefinition[]), ...queuesOf(all.filter((one) => "activity" in one))];
}

/** The last completed runs of each version that has open ones, and a few others. */
async function* completedRuns(
  reader: Reader,
  { type, usage, samples }: { readonly type: string; readonly usage: Usage; readonly samples: number },
): AsyncGenerator<StateOut> {
  const wanted = new Map(Array.from(usage.stored, (version) => [version, samples]));
  let scouts = scoutsMax;
  const wantsMore = (count: number) =>
    count < samples * searchedPerSample && (count < scoutsMax || [...wanted.values()].some((left) => left > 0));
  for await (const state of reader.newest({ type, status: "done" }, wantsMore)) {
    // A completed run whose codec key is no longer in use cannot break, so it is skipped.
    const data = await reader.dataOf(state).catch(ignoring("bad_answer"));
    if (data === undefined || !("result" in data) || "error" in data.result) continue;
    const left = wanted.get(data.version);
    if (left !== undefined) wanted.set(data.version, left - 1);
    if ((left ?? scouts--) > 0) yield state;
  }
}

/** The lanes share one iterator, so the first error ends them all. */
async function inParallel<T>(items: AsyncIterable<T>, use: (item: T) => Promise<void>): Promise<void> {
  const lane = async () => {
    for await (const item of items) await use(item);
  };
  await Promise.all(Array.from({ length: parallelMax }, lane));
}
