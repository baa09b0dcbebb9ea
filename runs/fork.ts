/**
 * Makes a new run that has the beginning of another one's journal. protocol/fork.ts decides what it gets.
 */
import { endOf } from "../protocol/end.js";
import { longFingerprint } from "../protocol/frozen/fingerprint.js";
import { planFork, renamed } from "../protocol/fork.js";
import { factsOf, writeRun } from "../protocol/format.js";
import { namespaceOf } from "../protocol/frozen/names.js";
import { typeOf } from "../protocol/names.js";
import type { JournalEntry, RunningData } from "../protocol/run.js";
import { withoutMark } from "../protocol/labels.js";
import type { RetryOut } from "../protocol/runs.js";
import { isSpillEntry } from "../protocol/spill.js";
import { firstState } from "../protocol/start.js";
import type { Seen } from "../protocol/summary.js";
import { requestIdFor } from "./change.js";
import { originals, readOutline, storedLength } from "./outline.js";
import { repairOut } from "./repair.js";
import type { Service } from "./service.js";
import { checkId, taken } from "./start.js";
import {
  create,
  checkChange,
  checkReadable,
  encode,
  lockState,
  patchState,
  seeRun,
  unless,
  unlock,
  withRun,
} from "./states.js";

export interface ForkOptions {
  /** The ID of the new run, or only its key. Default: a random key. */
  readonly id?: string | undefined;
  /** An operation, or the name of a step or a called run. Default: the beginning. */
  readonly from?: string | undefined;
  readonly version?: string | undefined;
  readonly requestId?: string | undefined;
  /** Accepts the risks for which the fork would be refused. */
  readonly isForced?: boolean | undefined;
}

/** Characters of a journal that one request stores. They cannot have more JSON values than a body may have. */
const pieceLengthMax = 96 * 1024;

/**
 * The same fork with the same ID is made once.
 * @throws `not_found`, `encoded`, `bad_id`; `exists`; `bad_request` if the run cannot be forked there
 */
export async function fork(
  service: Service,
  id: string,
  options: ForkOptions & { readonly isDryRun?: boolean } = {},
): Promise<{ id: string; isCreated: boolean }> {
  checkChange(service, id, "fork");
  const { from, version, requestId } = options;
  const key = options.id ?? (requestId === undefined ? service.newSeed() : longFingerprint(`${id}\n${requestId}`));
  const newId = key.includes("/") ? (namespaceOf(key) ? key : namespaceOf(id) + key) : `${typeOf(id)}/${key}`;
  const request = longFingerprint(JSON.stringify([id, from, version]));
  const createId = requestIdFor(`fork ${request}`, requestId);
  return withRun(service, id, async (seen) => {
    const { state, run, space } = seen;
    checkReadable(service, seen);
    checkId(service, newId);
    if (typeOf(newId) !== typeOf(id))
      throw service.error("bad_id", `The ID of a fork of ${id} begins with ${typeOf(id)}/.`);
    const known = await seeRun(service, newId).catch(unless("not_found"));
    if (known && (known.run ?? known.done)?.request !== request) throw taken(service, newId, "is not this fork");
    if (known && !isUnfinished(known)) return { id: newId, isCreated: false };
    if (run === undefined) throw service.error("bad_request", `${id} has kept no journal to fork: start it again.`);
    const given = {
      id: newId.slice(space.length),
      from,
      version,
      request,
      nowMs: service.nowMs(),
      random: service.newSeed(),
    };
    const old = await readOutline(service, state, run, { from });
    const plan = planFork(seen, { ...old, journal: old.journal.filter((entry) => !isSpillEntry(entry)) }, given);
    if (typeof plan === "string") throw service.error("bad_request", plan);
    if (options.isDryRun) return { id: newId, isCreated: false };
    const data: RunningData = { ...plan, ...(plan.gaps && { gaps: { ...plan.gaps, at: storedLength(plan.journal) } }) };
    const labels = withoutMark(state.Labels);
    const own = {
      id: newId,
      data,
      labels: Object.keys(labels).length > 0 ? labels : undefined,
      priority: state.Priority,
    };
    const { ID, Selects = [], ...content } = firstState(own, await encode(service, writeRun(data)), state.Callback);
    if (!factsOf(data).isApart) {
      if (!(await create(service, ID, { ...content, Selects }, createId))) throw taken(service, ID, "is not this fork");
    } else {
      if (!known) await create(service, ID, { Data: endOf(data, unfinished), Failed: true }, createId);
      const Lock = await storeJournal(service, ID, copiesOf(service, seen, data.journal, given.id));
      await patchState(service, ID, { ...content, Lock, Add: Selects });
    }
    return { id: newId, isCreated: true };
  });
}

/** Makes the checks of {@link fork}, and writes nothing. */
export async function previewFork(service: Service, id: string, options: ForkOptions): Promise<RetryOut> {
  const planned = await fork(service, id, { ...options, isDryRun: true });
  return repairOut(planned.id, { isDryRun: true }, {});
}

/** A long journal takes several requests. Until the last one the new run counts as failed, so that no worker takes it. */
const unfinished = {
  result: { error: { message: "the fork is not complete: repeat the request", code: "unfinished_fork" } },
  status: "failed",
} as const;

function isUnfinished({ done }: Seen): boolean {
  return done !== undefined && "error" in done.result && done.result.error.code === unfinished.result.error.code;
}

async function* copiesOf(
  service: Service,
  { state, ownId }: Seen,
  outline: readonly JournalEntry[],
  newId: string,
): AsyncGenerator<object> {
  for await (const entry of originals(service, state, outline)) yield encode(service, renamed(entry, ownId, newId));
}

/** @returns the lock of the run */
async function storeJournal(service: Service, id: string, entries: AsyncIterable<object>): Promise<string> {
  const { Lock } = await lockState(service, id, {});
  const piece: object[] = [];
  let [Keep, length] = [0, 0];
  const store = async () => {
    const Add = piece.splice(0);
    await patchState(service, id, { Lock, Hold: true, Journal: { Keep, Add } });
    [Keep, length] = [Keep + Add.length, 0];
  };
  try {
    for await (const entry of entries) {
      const added = JSON.stringify(entry).length;
      if (length + added > pieceLengthMax && piece.length > 0) await store();
      piece.push(entry);
      length += added;
    }
    await store();
  } catch (error) {
    // If the original has changed meanwhile, the fork begins again and needs the lock.
    unless("version_mismatch")(error);
    await unlock(service, id, Lock);
    throw error;
  }
  return Lock;
}
