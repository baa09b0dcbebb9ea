/**
 * Reads the end of a run's timeline, and the timelines of its children, as far as fixed limits allow.
 */
import type { RecordOut, RunSummaryOut, TimelineOut } from "../../../protocol/http/runs.ts";
import { childOf } from "../../../runs/views/time-spent.ts";
import { isSlctError, type Client } from "../../../sdk/client.ts";
import { pages, type Page } from "../../../sdk/client/http/request.ts";
import { pageMax } from "../../../protocol/http/paths.ts";

export interface Timeline extends Pick<TimelineOut, "ID" | "Records" | "Totals" | "Missing"> {
  /** This is false if the run has earlier records than these. */
  readonly Complete: boolean;
}

export interface Branch extends Timeline {
  /** The summary of the child. It is only read while the child has not ended. */
  readonly run?: RunSummaryOut;
}

export interface Tree {
  readonly root: Branch;
  /**
   * The children and their children, by ID. A child is absent if it is deleted, may not be read, or is beyond the
   * limit.
   */
  readonly children: ReadonlyMap<string, Branch>;
}

export interface Extent {
  /** How many records of each run are needed. It may get more. */
  readonly last: number;
  readonly values: "cut" | "full";
  readonly childrenMax: number;
  readonly signal: AbortSignal;
}

/** Entries of a journal that are read in any case, so that the time of most runs can be added up. */
const entriesMin = 250;
/** A node reads all items of a map once before it can fold them into one row, and they may have gigabytes. */
const pageMsMax = 120_000;

type Reader = Pick<Client, "run" | "getTimeline">;

/** The nearest children come first, and of these the latest. */
export async function readTree(client: Reader, run: RunSummaryOut, extent: Extent): Promise<Tree> {
  if (run.Codec !== undefined)
    return { root: { ID: run.ID, Records: [], Missing: ["steps"], Complete: true }, children: new Map() };
  const root: Branch = { ...(await readEnd(client, run.ID, extent)), run };
  const children = new Map<string, Branch>();
  const asked = new Set([run.ID]);
  for (let parents = [root]; parents.length > 0;) {
    const known = new Set(parents.flatMap(({ Records }) => Records.flatMap((record) => childOf(record) ?? [])));
    const unread = [...known].filter((child) => !asked.has(child)).reverse();
    const ids = unread.slice(0, extent.childrenMax + 1 - asked.size);
    for (const child of ids) asked.add(child);
    parents = (await Promise.all(ids.map((child) => readChild(client, child, extent).catch(skipRefused)))).flat();
    for (const child of parents) children.set(child.ID, child);
  }
  return { root, children };
}

/** The last `count` records. Earlier ones stay if the problem of the run is there, or among the last that are open. */
export function endOf({ ID, Records, Totals, Missing, Complete }: Timeline, count: number): Timeline {
  const kept = new Set([...Records.slice(-count), ...Records.filter(isOpen).slice(-count)]);
  const shown = Records.filter((record) => kept.has(record) || record.Problem !== undefined);
  const isWhole = Complete && shown.length === Records.length;
  return { ID, Records: shown, ...(Totals && { Totals }), ...(Missing && { Missing }), Complete: isWhole };
}

export function isOpen({ Status }: RecordOut): boolean {
  return Status === "running" || Status === "retrying" || Status === "waiting" || Status === "unread";
}

async function readChild(client: Reader, id: string, extent: Extent): Promise<Branch> {
  const timeline = await readEnd(client, id, extent);
  if (timeline.Records.at(-1)?.Kind === "end") return timeline;
  return { ...timeline, run: await client.run(id).get({ signal: extent.signal }) };
}

async function readEnd(client: Reader, ID: string, { last, values, signal }: Extent): Promise<Timeline> {
  const limit = Math.min(Math.max(last, entriesMin), pageMax);
  const items = values === "full" && { items: true };
  const ask = (page: Page) =>
    client.getTimeline(ID, { ...page, order: "newest", limit, values, ...items, signal, timeoutMs: pageMsMax });
  const read: TimelineOut[] = [];
  let count = 0;
  for await (const page of pages(ask, {})) {
    read.unshift(page);
    if ((count += page.Records.length) >= last) break;
  }
  const Totals = read.at(-1)?.Totals;
  const Missing = read.find((page) => page.Missing)?.Missing;
  const Records = read.flatMap((page) => page.Records);
  return { ID, Records, ...(Totals && { Totals }), ...(Missing && { Missing }), Complete: read[0]?.Cursor === null };
}

function skipRefused(error: unknown): [] {
  if (isSlctError(error) && !isSlctError(error, "unreachable", "timeout")) return [];
  throw error;
}
