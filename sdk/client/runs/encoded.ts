/**
 * Executes the verbs of runs, such as `tell` and `retry`, in the client, for the runs that a codec hides from the
 * nodes. It uses the code of the nodes in runs/requests/, which no other file of the client may import.
 *
 * A verb then takes several requests about states and channels, and each gets a Request-Id of its own. As in a node, it
 * gets the references of large values, and not the values.
 */
import { channelPath, statePath, type Query } from "../../../protocol/http/paths.ts";
import type { Json, StateOut } from "../../../protocol/http/responses.ts";
import type { Action, BriefOut, RetryOut } from "../../../protocol/http/runs.ts";
import type { RepairRequest, RepairVerb } from "../../../runs/format/repairs/repair.ts";
import type { NewRun, Start } from "../../../runs/format/start.ts";
import { ask, type Asking } from "../../../runs/requests/ask.ts";
import { changeRuns, type Selection } from "../../../runs/requests/bulk.ts";
import { fork, previewFork, type ForkOptions } from "../../../runs/requests/forks/fork.ts";
import { announceCompensations, holdOfWork, type Announcement } from "../../../runs/requests/forks/holds.ts";
import { listRuns, type RunQuery } from "../../../runs/requests/reads/list.ts";
import { conflictOf } from "../../../runs/requests/starts/other-input.ts";
import { readRun, type RunValues } from "../../../runs/requests/reads/read.ts";
import { repair } from "../../../runs/requests/repairs/repairs.ts";
import { continueCancelled } from "../../../runs/requests/rewind/children/cancelled.ts";
import type { ChildrenOutcome, Wanted } from "../../../runs/requests/rewind/children/cancelled.ts";
import type { JournalIndexes, Operations, StateApi } from "../../../runs/requests/service.ts";
import { startRun } from "../../../runs/requests/starts/start.ts";
import { journalPages, loadRun, withInput } from "../../../runs/requests/states.ts";
import { readTimeline, type TimelineQuery } from "../../../runs/requests/reads/timeline.ts";
import type { Member } from "../../../runs/rules/fork-holds.ts";
import { decode, type Codecs } from "../../values/codecs/codec.ts";
import { read, write, writeShared } from "../../values/codecs/coding.ts";
import { decodeValues } from "../../values/codecs/encoded-values.ts";
import { ignoring, isSlctError, SlctError } from "../../values/errors.ts";
import { writtenState } from "../../values/start.ts";
import { accessOf, codingOf, type Access } from "./access.ts";
import type { CallOptions, MutationOptions, ReadOptions, Requester } from "../http/request.ts";
import { streamCalls, streamLength } from "./streams.ts";

export type { ChildrenOutcome };

/**
 * A client with any codec asks no node for a repair. Its reason and its values must not reach a node as plain text, and the
 * repair must also see the encoded runs below a plain one.
 */
export function repairsHere({ codecs }: Access): boolean {
  return codecs.length > 0;
}

/** A signal waits at most this long for the name of its sender's token. */
const nameMsMax = 1000;

interface Comparing {
  readonly readBytesMax?: number | undefined;
  readonly ignoresEnded?: true | undefined;
}

/** The verbs of runs, with the same arguments as in a node. */
export function encodedRuns(access: Access, { requestId, ...options }: MutationOptions & ReadOptions) {
  const service = serviceOf(access, options);
  const signed = async <T>(message: T) => {
    return { ...message, requestId, from: await access.tokenName({ ...options, timeoutMs: nameMsMax }) };
  };
  return {
    start: (id: string, start: Start) => startRun(service, id, start),
    ask: async (id: string, asking: Asking) => ask(service, id, await signed(asking)),
    get: (id: string, values: RunValues | undefined) => readRun(service, id, values),
    load: async (id: string) => withInput(service, await loadRun(service, id)),
    journalPages: (state: StateOut, first: number) => journalPages(service, state, first),
    timeline: (id: string, query: TimelineQuery) => readTimeline(service, id, query),
    list: (query: RunQuery) => listRuns(service, query),
    fork: (id: string, how: ForkOptions) => fork(service, id, { ...how, requestId }),
    previewFork: (id: string, how: ForkOptions) => previewFork(service, id, { ...how, requestId }),

    async repair(verb: RepairVerb, id: string, request: RepairRequest): Promise<RetryOut> {
      const by = request.DryRun ? undefined : await access.tokenName(options);
      return repair(service, { verb, id, by, requestId }, request);
    },

    async changeAll(action: Action, selection: Selection) {
      return changeRuns(service, action, { ...selection, by: await access.tokenName(options), requestId });
    },

    /** Compares a start with the one that has created its run. Undefined if the token may not read that run. */
    async conflictOf(run: NewRun, { readBytesMax, ignoresEnded }: Comparing): Promise<BriefOut["Conflict"]> {
      const coding = { ...codingOf(access, options), readBytesMax };
      const open = async <T>(stored: T) => (await read(coding, stored as Json)) as T;
      return conflictOf(service, run, { open, ignoresEnded }).catch((error) => {
        if (!isSlctError(error, "not_found", "forbidden")) throw error;
        return error.code === "not_found" ? "none" : undefined;
      });
    },
  };
}

/** The parts of a repair that only the worker of the run can do, with the worker's own codecs. */
export function repairsOfWorker(client: object, { codecs, ...options }: CallOptions & { readonly codecs: Codecs }) {
  const own = serviceOf({ ...(accessOf(client) as Access), codecs }, options);
  // A host never has a codec, so waiting for a key would never end. It sees an encoded run as a node does.
  const asStored = own.codec && { ...own.codec, decode: (value: Json | undefined) => Promise.resolve(value) };
  const service = codecs.length > 0 ? own : { ...own, codec: asStored };
  return {
    continueChildren: (wanted: Wanted) => continueCancelled(service, wanted),
    holdOfWork: (member: Member, readsOriginals: boolean) => holdOfWork(service, member, readsOriginals),
    announceCompensations: (member: Member, announcement: Announcement) =>
      announceCompensations(service, member, announcement),
  };
}

function serviceOf(access: Access, options: ReadOptions): StateApi {
  const { requester, clock, codecs, newSeed } = access;
  return {
    ...operationsOver(requester, options),
    get indexes() {
      return indexesOf(requester);
    },
    error: (code, message, details = {}) => new SlctError(code, message, { status: statuses[code] ?? 409, details }),
    nowMs: () => clock.now(),
    newSeed,
    queryRuns: (query) => requester.call("GET", "/run/query", options, { query: query as Query }),
    streamLength: (id, name, from) => streamLength(streamCalls(access), id, name, { ...options, from }),
    codec: {
      writes: codecs.length > 0,
      encode: (value) => write(codingOf(access, options), value),
      encodeState: (state) => writtenState(state, codingOf(access, options)),
      encodeShared: (value) => writeShared(codingOf(access, options), value),
      decode: (value) => decode(codecs, value),
      decodeValues: (value) => decodeValues(codecs, value).catch(() => value),
    },
  };
}

/** The HTTP status that a node would give each of these errors. */
const statuses: Readonly<Record<string, number>> = {
  bad_request: 400,
  bad_id: 400,
  too_many: 400,
  not_found: 404,
  too_large: 413,
  timeout: 504,
};

function operationsOver(requester: Requester, options: ReadOptions): Operations {
  const get = <T>(path: string, query: object = {}, waitMs?: number, given = {}) =>
    requester.call<T>("GET", path, { ...options, ...given }, { query: query as Query, waitMs });
  const send = <T>(method: "PUT" | "PATCH" | "POST", path: string, body: object, given = {}, waitMs?: number) =>
    requester.call<T>(method, path, { ...options, requestId: undefined, ...given }, { body, waitMs });
  const remove = (path: string, query: Query, given = {}) =>
    requester.call("DELETE", path, { ...options, requestId: undefined, ...given }, { query });
  return {
    getState: (id, { isStale, waitMs, ...query } = {}) =>
      get<StateOut>(statePath(id), query, waitMs, isStale && { stale: true }).catch(ignoring("not_found")),
    getJournal: (id, slice) => get(statePath(id, "/journal"), slice),
    listStates: (query) => get("/state", query),
    putState: (id, body, given) => send("PUT", statePath(id), body, given),
    patchState: (id, body, given) => send("PATCH", statePath(id), body, given),
    deleteState: (id, { force, ...given }) => remove(statePath(id), { force }, given),
    resume: (id, given) => send("PUT", statePath(id, "/resume"), {}, given),
    lock: (id, { forMs, isPaused, ...given }) =>
      send("POST", statePath(id, "/lock"), { For: forMs / 1000, Paused: isPaused }, given),
    unlock: (id, lock, delayMs) => remove(statePath(id, "/lock"), { delay: delayMs && delayMs / 1000 }, { lock }),
    getChannel: (chan, query) => get<never>(channelPath(chan), query).catch(ignoring("not_found")),
    getBuffer: (chan, slice) => get(channelPath(chan, "/buffer"), slice),
    listChannels: (prefix, page) => get("/channel", { prefix, ...page }),
    makeChannel: ({ Chan, ...body }) => send("PUT", channelPath(Chan), body),
    deleteChannel: (chan) => remove(channelPath(chan), {}),
    select: ({ Cases, Make }, { waitMs, ...given } = {}) =>
      send<never>("POST", "/select", { Cases, Make: Make && [Make], Choice: "order" }, given, waitMs).catch(
        ignoring("not_ready"),
      ),
    inspect(kind, name, page) {
      if (kind === "workers" || kind === "limits") return get(`/${kind}`, { prefix: name || undefined, ...page });
      return get((kind === "values" ? channelPath : statePath)(name, `/${kind}`), page);
    },
  };
}

const keptIndexes = new WeakMap<Requester, { readonly restore: string | undefined; readonly all: JournalIndexes }>();

/** The cache is dropped after a restore, because a journal with the same ID can then have other entries. */
function indexesOf(requester: Requester): JournalIndexes {
  const { restore } = requester.transport;
  const kept = keptIndexes.get(requester);
  if (kept !== undefined && kept.restore === restore) return kept.all;
  const all: JournalIndexes = new Map<string, never>();
  keptIndexes.set(requester, { restore, all });
  return all;
}
