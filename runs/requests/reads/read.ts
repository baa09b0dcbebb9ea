/**
 * Reads one run, and says when a wait for it is over.
 */
import { present } from "../../../protocol/frozen/present.ts";
import { inboxName, inboxPrefix, localName, prefixOf, typeOf } from "../../../protocol/names.ts";
import { pageMax } from "../../../protocol/http/paths.ts";
import { stallOf } from "../../views/problem.ts";
import type { Holder } from "../../format/run.ts";
import type { RunOut, RunProblemOut, RunSummaryOut } from "../../../protocol/http/runs.ts";
import { isEnd, summaryOf, valuesOf, type RunView } from "../../views/summary.ts";
import { nowOf, type Page } from "../../views/timeline.ts";
import { heldSignals, unreadValues } from "../../views/unread.ts";
import { mayBeStuck } from "../../views/waiting.ts";
import { withHistory } from "./history.ts";
import { readLimit } from "./place.ts";
import type { StateApi } from "../service.ts";
import { loadRun, withInput, workersOf } from "../states.ts";

/** `none` leaves out the input, the output and the loop states. */
export type RunValues = "full" | "none";

/** @throws `not_found` */
export async function readRun(service: StateApi, id: string, values?: RunValues): Promise<RunOut> {
  return runOut(service, await loadRun(service, id), values);
}

export async function runOut(service: StateApi, found: RunView, values: RunValues = "full"): Promise<RunOut> {
  const view = values === "none" ? found : await withHistory(service, await withInput(service, found));
  const { Input, Output, Loops, ...others } = valuesOf(view);
  const own = values === "full" && present({ Input, Output, Loops });
  const { summary, stuck, holder, limit } = await surveyOf(service, view);
  const Now = isEnd(view.status) ? [] : nowOf(view, { holder, limit, problem: summary.Problem ?? stuck });
  const worker = holder?.worker !== undefined && { Worker: holder.worker };
  const unread = await unreadOf(service, view);
  const streams = await streamsOf(service, view);
  return { ...summary, ...(stuck && { Problem: stuck }), ...own, ...others, ...streams, ...unread, ...worker, Now };
}

async function unreadOf(
  service: StateApi,
  { state, space, ownId, run, done, status }: RunView,
): Promise<Pick<RunOut, "Unread">> {
  const counts = new Map<string, number>();
  const add = (name: string, count: number) => counts.set(name, (counts.get(name) ?? 0) + count);
  for (const { Chan } of unreadValues(state)) add(localName(String(Chan), space), 1);
  if (isEnd(status) && !run?.task) {
    for (const { Chan } of heldSignals(ownId, run, done)) add(inboxName(ownId, String(Chan), run?.names), 1);
    const { Channels } = await service.listChannels(inboxPrefix(state.ID), { limit: pageMax });
    for (const { Chan, Values } of Channels) if (Values > 0) add(inboxName(state.ID, Chan, run?.names), Values);
  }
  return counts.size > 0 ? { Unread: Object.fromEntries(counts) } : {};
}

async function streamsOf(service: StateApi, { state, run }: RunView): Promise<Pick<RunOut, "Streams">> {
  if (run?.streams === undefined) return {};
  const lengths = new Map(Object.entries(run.streams));
  for (const [name, known] of Object.entries(run.publishing?.open ?? {}))
    lengths.set(name, (await service.streamLength?.(state.ID, name, known)) ?? known);
  return { Streams: Object.fromEntries(lengths) };
}

/** What a node knows of a run besides its state. */
export async function surveyOf(
  service: StateApi,
  view: RunView,
): Promise<{
  summary: RunSummaryOut;
  stuck: RunProblemOut | undefined;
  holder: Holder | undefined;
  limit: Page["limit"];
}> {
  const { status, state } = view;
  const isDue = status === "pending" || status === "running";
  const workers = isDue ? await workersOf(service, prefixOf(typeOf(state.ID))) : undefined;
  const holder = status === "running" || status === "paused" ? await service.holder?.(state.ID) : undefined;
  const limit = await readLimit(service, view);
  const stall = status === "running" ? stallOf(holder?.details) : undefined;
  const summary = { ...summaryOf(view, workers, service.hold?.(state.ID)), ...(stall && { Problem: stall }) };
  const stuck = !summary.Problem && mayBeStuck(state) ? await service.stuck?.(state.ID) : undefined;
  return { summary: { ...summary, ...(limit && { Limit: limit.out }) }, stuck, holder, limit };
}
