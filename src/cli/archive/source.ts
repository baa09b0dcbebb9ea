/**
 * Reads the finished runs of a cluster, in the order of their ends, with their timelines.
 */
import type { RecordOut, RunSummaryOut, TimelineOut } from "../../../protocol/runs.js";
import { isSlctError, type CallOptions, type Client } from "../../../sdk/client.js";
import { pages, type Page } from "../../../sdk/client/request.js";
import type { Transport } from "../../../sdk/client/transport.js";
import { exits, Stopped } from "../errors.js";
import type { Timeline } from "../runs/tree.js";
import { lineOf, type End } from "./files.js";

export interface Source {
  readonly client: Pick<Client, "listRuns" | "getRun" | "getTimeline">;
  /** For large values. */
  readonly transport: Pick<Transport, "open">;
  readonly calls: CallOptions;
  readonly prefix: string;
  /** A run that no codec of the client can read is exported without its values. */
  readonly allowsEncoded: boolean;
  /** A line has the beginning of a longer timeline. */
  readonly timelineCharactersMax: number;
  readonly warn: (message: string) => void;
}

export interface Line {
  readonly end: End;
  readonly bytes: Buffer;
}

type Filter = NonNullable<Parameters<Client["listRuns"]>[0]>;
type Ended = RunSummaryOut & End;

/** Runs that are read at the same time. */
const readsMax = 8;

export async function* runsOf({ client, calls, prefix }: Source, filter: Filter): AsyncGenerator<RunSummaryOut> {
  const ask = (page: Page) => client.listRuns({ ...calls, ...(prefix && { prefix }), ...filter, ...page });
  for await (const { Runs } of pages(ask, {})) yield* Runs;
}

export async function firstRun(source: Source, filter: Filter): Promise<RunSummaryOut | undefined> {
  for await (const run of runsOf(source, filter)) return run;
  return undefined;
}

/** @param after the exported runs of the last millisecond with any */
export async function* linesOf(source: Source, after: readonly End[], beforeMs: number): AsyncGenerator<Line> {
  let batch: Ended[] = [];
  const read = async () => (await Promise.all(batch.map((run) => readLine(source, run)))).flat();
  for await (const run of endedRuns(source, after, beforeMs)) {
    if (batch.push(run) < readsMax) continue;
    yield* await read();
    batch = [];
  }
  yield* await read();
}

/**
 * Stops at the newest change that exists now. A run can still end in that millisecond, on a page that has been read. The
 * next export finds it, because it begins with the millisecond in which this one has ended.
 */
async function* endedRuns(source: Source, after: readonly End[], beforeMs: number): AsyncGenerator<Ended> {
  const newest = await firstRun(source, { order: "newest" });
  const since = after[0]?.EndedAt ?? 0;
  const before = Math.min(beforeMs, (newest?.UpdatedAt ?? -1) + 1);
  if (before <= since) return;
  const exported = new Set(after.map(nameOf));
  for await (const run of runsOf(source, { since, before, order: "oldest" }))
    if (hasEnded(run) && !exported.has(nameOf(run))) yield run;
}

const nameOf = ({ ID, Version, EndedAt }: End) => `${EndedAt} ${Version} ${ID}`;
const hasEnded = (run: RunSummaryOut): run is Ended => run.EndedAt !== undefined;

/** @returns no line if the run has changed since the list. After a retry it ends again, and is exported then. */
async function readLine(source: Source, listed: Ended): Promise<Line[]> {
  const { ID, Version, EndedAt } = listed;
  try {
    const timeline = await readTimeline(source, ID);
    // The run is read last, so it shows any change between the pages of the timeline.
    const run = await source.client.getRun(ID, source.calls);
    if (run.Version !== Version || run.EndedAt !== EndedAt) return [];
    return [{ end: { ID, Version, EndedAt }, bytes: lineOf({ ...run, Now: undefined, ...timeline }) }];
  } catch (error) {
    if (!isSlctError(error, "not_found")) throw error;
    source.warn(`${ID} was deleted before it could be read`);
    return [];
  }
}

async function readTimeline(source: Source, ID: string): Promise<Timeline> {
  try {
    return await readPages(source, ID);
  } catch (error) {
    if (!isSlctError(error) || (error.code !== "encoded" && error.details["Codec"] === undefined)) throw error;
    if (source.allowsEncoded && error.code === "encoded")
      return { ID, Records: [], Missing: ["steps"], Complete: true };
    const advice =
      "Give its codec with --codec FILE. With --allow-encoded and no codec, it is exported without values and steps.";
    throw new Stopped(exits.data, `${ID} cannot be decoded: ${error.message}`, advice);
  }
}

async function readPages({ client, calls, timelineCharactersMax, warn }: Source, ID: string): Promise<Timeline> {
  const ask = (page: Page) => client.getTimeline(ID, { ...calls, ...page, values: "full", items: true });
  const Records: RecordOut[] = [];
  let rest: Pick<TimelineOut, "Totals" | "Missing"> = {};
  let characters = 0;
  for await (const { Records: records, Totals, Missing, Cursor } of pages(ask, {})) {
    Records.push(...records);
    rest = { ...rest, ...(Totals && { Totals }), ...(Missing && { Missing }) };
    if (Cursor === null) break;
    characters += JSON.stringify(records).length;
    if (characters <= timelineCharactersMax) continue;
    warn(`the timeline of ${ID} is too long for one line, which has its first ${Records.length} records`);
    return { ID, Records, ...rest, Complete: false };
  }
  return { ID, Records, ...rest, Complete: true };
}
