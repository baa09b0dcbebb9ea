/**
 * Wakes the runs of older versions that wait at shared channels, so that a worker with `migrate` moves them. New code may
 * send or receive at other channels, and nobody who waits there knows these runs. Each costs two entries of the log.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import { partOf } from "../../../protocol/frozen/names.ts";
import { prefixOf } from "../../../protocol/names.ts";
import { pageMax } from "../../../protocol/http/paths.ts";
import { isRunData } from "../../../runs/format/format.ts";
import { hasOffer } from "../../../runs/format/offers.ts";
import { wakeSelect } from "../../../runs/format/run.ts";
import type { Client } from "../../client.ts";
import { read } from "../../values/codecs/coding.ts";
import { ignoring } from "../../values/errors.ts";
import { ownRequest } from "../../values/intercept.ts";
import type * as web from "../../values/web.ts";
import { subjectOf } from "../telemetry/logger.ts";
import type { Runtime } from "../runtime.ts";

/** The pause between two searches doubles, because workers of an older version may stay for days. */
const pauseMs = { first: 2000, max: 600_000 };
/** After the last search through more than a page of runs, the workers that start within this time make none. */
const doneMs = 3_600_000;

/** Searches again and again, until no run is left to move. @returns a function that stops the search */
export function startMoving(runtime: Runtime, client: Client): () => void {
  if (runtime.registry.migrating.length === 0) return () => undefined;
  const controller = new AbortController();
  const { signal } = controller;
  let cancel = (): void => undefined;
  const search = async (nextMs: number) => {
    const isDone = await moveWaitingOffers(runtime, client, signal).catch(() => false);
    if (isDone || signal.aborted) return;
    cancel = runtime.clock.after(nextMs, () => void search(Math.min(2 * nextMs, pauseMs.max)));
  };
  queueMicrotask(() => void search(pauseMs.first));
  return () => {
    controller.abort();
    cancel();
  };
}

/** @returns false if there may be more to do, because a worker of an older version can get a run that was woken */
export function moveWaitingOffers(runtime: Runtime, client: Client, signal: web.AbortSignal): Promise<boolean> {
  return ownRequest(runtime.surroundings.interceptors, async () => {
    let isDone = true;
    for (const workflow of runtime.registry.migrating)
      if (!(await moveRunsOf(workflow, { runtime, client, signal }))) isDone = false;
    return isDone;
  });
}

interface Search {
  readonly runtime: Runtime;
  readonly client: Client;
  readonly signal: web.AbortSignal;
}

async function moveRunsOf({ name, version }: { name: string; version: string }, search: Search): Promise<boolean> {
  const { runtime, client, signal } = search;
  const mark = `${prefixOf(name)}~moved/${partOf(version)}`;
  if ((await client.getChannel(mark, { signal }).catch(ignoring("not_found")))?.Closed) return true;
  const isOld = (one: string) =>
    one !== version && runtime.registry.codeFor({ name, version: one })?.version === version;
  const { Workers } = await client.listWorkers({ signal, prefix: prefixOf(name) });
  const types = Workers.flatMap(({ Active, Types }) => (Active ? Types : []));
  let isDone = !types.some(({ Type, Serves = [] }) => Type === name && Serves.some(isOld));
  let count = 0;
  for await (const state of client.states({ signal, type: name, status: "waiting", data: false, limit: pageMax })) {
    count += 1;
    if (hasOffer(state.ID, state.Selects) && (await wakeIfOld(state.ID, isOld, search))) isDone = false;
  }
  if (isDone && count > pageMax)
    await client.closeChannel(mark, undefined, { signal, keepFor: doneMs }).catch(ignoring("closed"));
  return isDone;
}

/** @returns whether the run has an old version */
async function wakeIfOld(id: string, isOld: (version: string) => boolean, search: Search): Promise<boolean> {
  const { runtime, client, signal } = search;
  const state = await client.getState(id, { signal, journal: false }).catch(ignoring("not_found"));
  if (state?.Status !== "waiting") return false;
  // A run that this worker cannot decode must not hide the others.
  const coding = runtime.codingFor({ client, signal, subject: subjectOf(id) });
  const data: unknown = await read(coding, state.Data).catch(() => undefined);
  if (!isRunData(data) || !isOld(data.version)) return false;
  const Add = [{ ID: wakeSelect, Cases: [{ Op: caseOps.default }] }];
  await client
    .patchState(id, { Amend: true, Add }, { signal, ifVersion: state.Version })
    .catch(ignoring("version_mismatch", "not_found", "too_many"));
  return true;
}
