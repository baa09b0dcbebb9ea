/**
 * The requests about states and channels that the functions of this folder make, and the reading of a run from its state.
 */
import type { JournalOut, Json, StateOut, StatesOut } from "../../protocol/http/responses.ts";
import { encodedMark } from "../../protocol/encoded-values.ts";
import type { ErrorCode } from "../../protocol/errors.ts";
import { isDoneData } from "../format/format.ts";
import { objectionToChange, type Change } from "../format/internal.ts";
import type { PutBody } from "../../protocol/http/requests.ts";
import { isEnvelope, type JournalEntry } from "../format/run.ts";
import type { WorkerOut } from "../../protocol/http/runs.ts";
import { inputKey, valueIn } from "../format/values/spill.ts";
import { isEnd, viewOf, type RunView } from "../views/summary.ts";
import type { StateApi, StateRead } from "./service.ts";
import { pageMax } from "../../protocol/http/paths.ts";

/** How long a change may hold a run. */
export const holdMs = 10_000;
/** How often a change begins again because somebody else has changed the run. */
export const looksMax = 10;

/**
 * Makes a handler for `catch` that returns undefined for errors with these codes. It compares codes, because a node and
 * a client have different classes of errors.
 */
export function ignoring(...codes: readonly ErrorCode[]): (error: unknown) => undefined {
  return (error) => {
    if (!codes.includes((error as { readonly code?: ErrorCode } | null)?.code as ErrorCode)) throw error;
  };
}

/** See {@link StateApi.apart}. */
export function apart<T>(service: StateApi, work: (service: StateApi) => Promise<T>): Promise<T> {
  return service.apart?.(work) ?? work(service);
}

/** @returns false if the state exists */
export async function create(service: StateApi, id: string, body: PutBody, requestId?: string): Promise<boolean> {
  try {
    await service.putState(id, body, { requestId });
    return true;
  } catch (error) {
    const { code, details } = error as { code?: string; details?: { reason?: string } };
    if (code === "lock_error" && details?.reason === "exists") return false;
    throw error;
  }
}

/** The data of all states with this prefix. */
export async function listData(service: StateApi, prefix: string): Promise<unknown[]> {
  const all: unknown[] = [];
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page: StatesOut = await service.listStates({ prefix, data: true, limit: pageMax, cursor });
    all.push(...page.States.map(({ Data }) => Data));
    cursor = page.Cursor;
  }
  return all;
}

/**
 * Takes the lease on an ended run. Its state is paused if somebody has paused it right before a worker ended it.
 *
 * @throws `version_mismatch`, even if a new run has the ID by now and has reached the same version
 */
export async function lockEnded(service: StateApi, state: StateOut, forMs = holdMs) {
  const { ID, Version, CreatedAt, Selects, Status } = state;
  const held = await service.lock(ID, { ifVersion: Version, forMs, isPaused: Status === "paused" });
  // A restored cluster adds a fraction to this time if the caller has the name of a worker (api/restored.ts).
  if (Math.floor(held.CreatedAt) === Math.floor(CreatedAt) && held.Selects.length === Selects.length) return held;
  await service.unlock(ID, held.Lock);
  throw service.error("version_mismatch", `${ID} is a new run.`);
}

export function openSelects(selects: StateOut["Selects"]): string[] {
  return selects.flatMap(({ ID, Result }) => (Result ? [] : ID));
}

/** The workers for a prefix. Undefined if the node does not know all of them. */
export async function workersOf(service: StateApi, prefix: string): Promise<readonly WorkerOut[] | undefined> {
  const known = await service.workers?.(prefix);
  return known?.Complete ? known.Workers : undefined;
}

export function encode(service: StateApi, value: object): Promise<object> {
  return service.codec?.encode(value) ?? Promise.resolve(value);
}

export function encodeShared(service: StateApi, value: object): Promise<object> {
  return service.codec?.encodeShared(value) ?? Promise.resolve(value);
}

/** Encodes the data or the journal that replaces that of `state`, or that a fork copies from it. */
export function encodeLike(service: StateApi, state: StateOut, value: object): Promise<object> {
  return staysOpen(service, state) ? Promise.resolve(value) : encode(service, value);
}

/**
 * Whether the run has no envelope and must not get one, because a host or a node may execute it. Each of its values is
 * then encoded separately.
 */
export function staysOpen({ codec }: StateApi, { Data }: StateOut): boolean {
  if (codec === undefined || isEnvelope(Data) || (isDoneData(Data) && isEnvelope(Data.ran))) return false;
  return codec.writes || JSON.stringify(Data).includes(encodedMark);
}

export function decode(service: Pick<StateApi, "codec">, value: Json | undefined): Promise<Json | undefined> {
  return service.codec?.decode(value) ?? Promise.resolve(value);
}

// ---------------------------------------------------------------------------------------------------------------- runs

/** Decodes a state and reads it as a run. Returns undefined if the state is no run. */
export async function decodeRun(service: StateApi, state: StateOut): Promise<RunView | undefined> {
  const data: unknown = await decode(service, state.Data);
  return viewOf(
    state,
    isDoneData(data) && isEnvelope(data.ran) ? { ...data, ran: await decode(service, data.ran as never) } : data,
  );
}

/** @throws `not_found`, also for a state that is no run */
export async function loadRun(service: StateApi, id: string, how?: StateRead): Promise<RunView> {
  const state = await service.getState(id, how);
  const view = state && (await decodeRun(service, state));
  if (view === undefined) throw noRun(service, id, state);
  return view;
}

/** This also works without the run's codec, because an open run always has a select. */
export function hasEnded({ done, state }: RunView): boolean {
  return done !== undefined || state.Selects.length === 0;
}

export function endedError(service: StateApi, { state, status }: RunView): Error {
  return service.error("ended", `${state.ID} has ended: it is ${status}.`, { Status: status });
}

/** The error for the sender of a signal or a request. It has no `Status` if the run is gone or open again. */
export async function endedForSender(service: StateApi, id: string, message = `${id} has ended.`): Promise<Error> {
  const state = await service.getState(id).catch(ignoring("forbidden"));
  // The sender needs no codec for the data of the run.
  const status = state && viewOf(state)?.status;
  if (status === undefined || !isEnd(status)) return service.error("ended", message);
  const advice = status === "failed" ? " It has failed, and can continue after a retry." : "";
  return service.error("ended", message + advice, { Status: status });
}

/** @param state the state with this ID, if there is one */
export function noRun(service: StateApi, id: string, state: StateOut | undefined): Error {
  const name = JSON.stringify(id);
  return service.error("not_found", state ? `The state ${name} is not a run.` : `There is no run ${name}.`);
}

/** @throws `bad_request` if the SDK keeps the run for itself, and the change would harm a limit or a schedule */
export function checkChange(service: Pick<StateApi, "error">, id: string, change: Change): void {
  const objection = objectionToChange(id, change);
  if (objection !== undefined) throw service.error("bad_request", objection);
}

/** @throws `encoded` */
export function checkReadable(service: StateApi, { state, codec }: RunView): void {
  if (codec === undefined) return;
  const advice = "Use a TypeScript client that has this codec, or the command with --codec.";
  throw service.error("encoded", `The codec ${codec} hides the data of ${state.ID}. ${advice}`);
}

type JournalHead = Pick<StateOut, "ID" | "JournalID" | "JournalLength">;

/** Every journal is loaded through this function. */
export async function journalPage(
  service: StateApi,
  id: string,
  range: { readonly from: number; readonly limit: number },
): Promise<JournalOut & { readonly entries: readonly JournalEntry[] }> {
  const page = await service.getJournal(id, range);
  const entries = await Promise.all(page.Entries.map((entry) => decode(service, entry)));
  return { ...page, entries: entries as unknown as readonly JournalEntry[] };
}

/**
 * A page of the journal as it was when the state was read.
 * @throws `version_mismatch` if entries were dropped since
 */
export async function storedEntries(
  service: StateApi,
  state: JournalHead,
  from: number,
): Promise<readonly JournalEntry[]> {
  const { ID, JournalID, JournalLength = 0 } = state;
  const page = await journalPage(service, ID, { from, limit: Math.min(pageMax, JournalLength - from) });
  if (page.JournalID !== JournalID) throw service.error("version_mismatch", `The journal of ${ID} has changed.`);
  return page.entries;
}

/** The journal of a state, page by page. @throws as {@link storedEntries} */
export async function* journalPages(
  service: StateApi,
  state: JournalHead,
  first = 0,
): AsyncGenerator<readonly JournalEntry[]> {
  for (let from = first; from < (state.JournalLength ?? 0);) {
    const entries = await storedEntries(service, state, from);
    from += entries.length;
    yield entries;
  }
}

/**
 * Loads the input of a run that has spilled it into its journal. The result has no input if a worker has just moved it
 * there.
 */
export async function withInput(service: StateApi, view: RunView): Promise<RunView> {
  const { state, run } = view;
  const from = run?.spilled?.[inputKey];
  if (run === undefined || from === undefined) return view;
  const { entries } = await journalPage(service, state.ID, { from, limit: 1 });
  return { ...view, run: { ...run, ...((valueIn(entries, inputKey) as object | null) ?? { none: true }) } };
}

/**
 * How long each attempt of a change waits for a newer version of the run. The first attempts do not wait, because the
 * other writer may be replacing the run. A new run has a lower version, which would not end a wait.
 */
const waitsMs = [0, 0, 0, 0, 0, 40, 160, 520, 1600, 2500, 2500, 2500, 2500];

/**
 * Calls `act` with the run as it is. If somebody else has changed the run first, this reads it and calls `act` again.
 * @throws `busy`
 */
export async function withRun<T>(
  service: StateApi,
  id: string,
  act: (view: RunView) => Promise<T>,
  how: StateRead = {},
): Promise<T> {
  let after: number | undefined;
  for (const waitMs of waitsMs) {
    const wait = after === undefined ? {} : { after, waitMs };
    const view = await loadRun(service, id, { ...how, ...wait });
    const done = await act(view).then((value) => ({ value }), ignoring("lock_error", "version_mismatch"));
    if (done) return done.value;
    after = view.state.Version;
  }
  throw service.error("busy", `Somebody else holds ${id}.`);
}
