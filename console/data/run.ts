/** Follows one run: the run, one page of its timeline, and the timelines of its unfolded children. */
import { isEnd } from "../../runs/views/summary.ts";
import { runPath } from "../../protocol/http/paths.ts";
import type { RecordOut, RunOut, RunSummaryOut, TimelineOut } from "../../protocol/http/runs.ts";
import type { SlctError } from "../../sdk/client.ts";
import { pace, useLive, type Get } from "./live.ts";
import { readOnce } from "./session.ts";

/** A page of a timeline. A cursor is a position in the journal, from which `order` reads backwards or forwards. */
export interface TimelinePosition {
  readonly order: "newest" | "oldest";
  readonly cursor?: string | undefined;
  /** The items of a map have records of their own. */
  readonly hasItems: boolean;
}

/** The page of an unfolded child. */
export const endOf = ({ hasItems }: TimelinePosition): TimelinePosition => ({ order: "newest", hasItems });

export interface Followed {
  readonly run: RunOut;
  readonly place: TimelinePosition;
  /** The timelines by the ID of their run. If one cannot be read, the others are still shown. */
  readonly timelines: ReadonlyMap<string, TimelineOut | SlctError>;
}

const recordsMax = { run: 100, child: 50 };
/** Children, running steps, workers and the place at a limit change while the version of the run stays. */
const waitMs = { busy: 1500, calm: 10_000 };

export const hasEnded = ({ Status }: RunSummaryOut) => isEnd(Status);
export const recordsOf = (timeline: TimelineOut | SlctError | undefined) =>
  timeline && "Records" in timeline ? timeline.Records : [];

export function useRun(id: string, place: TimelinePosition, unfolded: readonly string[]) {
  async function load(get: Get, last?: Followed): Promise<Followed> {
    const mayChange = (child: string) => !recordsOf(last?.timelines.get(child)).some(({ Kind }) => Kind === "end");
    const { Status, Limit } = last?.run ?? {};
    const isBusy = Status === "running" || Status === "pending" || Limit !== undefined || unfolded.some(mayChange);
    const reading = get<RunOut>(runPath(id), { after: last?.run.Version }, last && waitMs[isBusy ? "busy" : "calm"]);
    const run = await reading;
    const isSame = JSON.stringify(run) === JSON.stringify(last?.run);
    async function read(one: string): Promise<readonly [string, TimelineOut | SlctError]> {
      // A codec hides the journal, but not the open waits.
      if (one === id && run.Codec) return [id, { ID: id, Records: run.Now, Version: run.Version, Cursor: null }];
      const known = isSame && (one === id || !mayChange(one)) && last?.timelines.get(one);
      if (known && "Records" in known) return [one, known];
      const query = one === id ? queryOf(place) : queryOf(endOf(place), recordsMax.child);
      const asked = get<TimelineOut>(`${runPath(one)}/timeline`, query);
      return [one, await asked.catch(refusal)];
    }
    return { run, place, timelines: new Map(await Promise.all([id, ...unfolded].map(read))) };
  }
  return useLive(load, pace.following, place, unfolded);
}

function queryOf({ order, cursor, hasItems }: TimelinePosition, limit = recordsMax.run) {
  return { order, cursor, items: hasItems || undefined, limit };
}

/** The search for a record reads at most this many pages. */
const searchedPagesMax = 200;

/** The page that has the record `op`. It looks among the items of maps only if no other page has it. */
export async function pageWith(id: string, op: string, { hasItems }: TimelinePosition, signal: AbortSignal) {
  let mayBeItem = false;
  let place: TimelinePosition = { order: "newest", hasItems };
  for (let pages = 0; pages < searchedPagesMax && !signal.aborted; pages++) {
    const query = { ...queryOf(place), values: "none" };
    const { Records, Cursor } = await readOnce<TimelineOut>(`${runPath(id)}/timeline`, query);
    if (Records.some(({ Op }) => Op === op)) return place;
    mayBeItem ||= Records.some(({ Kind, Op }) => Kind === "map" && op.startsWith(`${Op}.`));
    if (Cursor !== null) place = { ...place, cursor: Cursor };
    else if (mayBeItem && !place.hasItems) place = { order: "newest", hasItems: true };
    else break;
  }
  return undefined;
}

function refusal(error: SlctError): SlctError {
  if ((error.status ?? 500) >= 500) throw error;
  return error;
}

/** A record with its whole value. Pages of whole values are shorter, so it may come on a later one. */
export async function readWhole(id: string, place: TimelinePosition, op: string): Promise<RecordOut> {
  let query = { ...queryOf(place), values: "full" };
  for (let seen = 0; seen < 2 * recordsMax.run;) {
    const { Records, Cursor } = await readOnce<TimelineOut>(`${runPath(id)}/timeline`, query);
    const record = Records.find(({ Op }) => Op === op);
    if (record) return record;
    if (Cursor === null) break;
    query = { ...query, cursor: Cursor };
    seen += Math.max(1, Records.length);
  }
  throw new Error(`${id} no longer has the record ${op} on this page.`);
}

/** Adds to the outcome of a change why the run still does not continue. A step that is retried does continue. */
export async function withProblem(id: string, outcome: string): Promise<string> {
  const { Problem } = (await readOnce<RunOut>(runPath(id), {}).catch(() => undefined)) ?? {};
  return Problem && Problem.Code !== "retrying" ? `${outcome} ${Problem.Message}` : outcome;
}
