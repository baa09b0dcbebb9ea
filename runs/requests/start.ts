/**
 * Starts a run for a caller without its code: the input is what its schema takes, and the worker applies that.
 */
import { fingerprint } from "../../protocol/frozen/fingerprint.js";
import { writeRun } from "../format/format.js";
import { canonical } from "../format/input-hash.js";
import { splitId } from "../../protocol/frozen/names.js";
import { idBytesMax, isWorkflowName, runId, typeOf } from "../../protocol/names.js";
import { taskVersion, type RunningData, type StoredInput } from "../format/run.js";
import type { RunOut, StartBody } from "../../protocol/runs.js";
import {
  firstData,
  firstState,
  headersLengthMax,
  headersOf,
  withDefaults,
  withTimeLimit,
  type NewRun,
} from "../format/start.js";
import { inputOf } from "../views/summary.js";
import { predicted } from "./definitions.js";
import { readRun } from "./read.js";
import type { StateApi } from "./service.js";
import { create, encodeShared, loadRun, withInput } from "./states.js";

export interface Start extends StartBody {
  readonly StartAt?: number | undefined;
  readonly Timeout?: number | undefined;
  /** A repeated request with this ID counts as the request that has created the run. */
  readonly requestId?: string | undefined;
}

/** @throws `bad_id`; `exists` if the run exists with another input */
export async function startRun(
  service: StateApi,
  id: string,
  start: Start,
): Promise<{ isCreated: boolean; run: RunOut }> {
  const run = await newRun(service, id, start);
  const { request } = run.data;
  const state = firstState(run, await encodeShared(service, writeRun(run.data)), start.Callback);
  const isCreated = await create(service, id, state, start.requestId);
  if (!isCreated) {
    const view = await loadRun(service, id).catch((error: unknown) => {
      throw (error as { code?: string }).code === "not_found" ? taken(service, id, "is not a run") : error;
    });
    const { run: known, done } = await withInput(service, view);
    // Either fingerprint is enough, because the schema may have changed the stored input, and an SDK stores no
    // `request`.
    const proofs = [(known ?? done)?.request, known && fingerprint(canonical(inputOf(known)))].filter(Boolean);
    if (proofs.length > 0 && !proofs.includes(request)) throw taken(service, id, "was started with another input");
  }
  return { isCreated, run: await readRun(service, id) };
}

/** @throws `bad_id`, `bad_request`, `too_large` */
export function newRun(service: StateApi, id: string, start: Start): Promise<NewRun> {
  const { Input, StartAt, Labels: labels, Priority: priority } = start;
  const data = { ...dataOf(service, checkId(service, id), start), request: fingerprint(canonical(Input)) };
  const open = withDefaults(data, { timeout: start.Timeout, priority });
  return predicted(service, { id, data: open, labels, priority, startAt: StartAt });
}

/**
 * @returns the name of the workflow or queue in the ID
 * @throws `bad_id`
 */
export function checkId(service: StateApi, id: string): string {
  const own = splitId(id).id;
  const name = typeOf(own);
  if (isWorkflowName(name) && runId(name, own.slice(name.length + 1)) === own) return name;
  const rule = `The ID of a run is a type, a slash and a key, such as order/17, with at most ${idBytesMax} bytes`;
  throw service.error("bad_id", `${rule}. A type has letters, digits, dots, dashes and underscores.`);
}

export function taken(service: StateApi, id: string, why: string): Error {
  return service.error("exists", `${JSON.stringify(id)} exists, and ${why}.`);
}

function dataOf(
  service: StateApi,
  name: string,
  { Input, Activity, CodeVersion, Timeout, Headers = {} }: Start,
): RunningData {
  if (Activity !== undefined && CodeVersion !== undefined)
    throw service.error("bad_request", "A task has no CodeVersion.");
  const headers = headersOf(Headers);
  if (headers === undefined) throw service.error("too_large", `Headers have at most ${headersLengthMax} characters.`);
  const plain: StoredInput = Input === undefined ? { input: null, none: true } : { input: Input };
  const input =
    Activity === undefined ? plain : { input: { activity: Activity, ...(Input !== undefined && { input: Input }) } };
  const kind = Activity === undefined ? { version: CodeVersion } : { version: taskVersion, task: true as const };
  const data = firstData({ process: name, seed: service.newSeed(), ...kind }, input, "outside");
  return { ...(Timeout === undefined ? data : withTimeLimit(data, Timeout, "start")), ...headers };
}
