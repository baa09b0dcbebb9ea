/**
 * Reads the finished runs of a cluster, in the order of their ends, with their timelines.
 */
import { isReference, keyMark } from "../../../protocol/large-values.ts";
import type { RecordOut, RunSummaryOut, TimelineOut } from "../../../protocol/http/runs.ts";
import { isSlctError, type CallOptions, type Client, type Codecs, type SlctError } from "../../../sdk/client.ts";
import { pages, type Page } from "../../../sdk/client/http/request.ts";
import type { Transport } from "../../../sdk/client/http/transport.ts";
import { encode } from "../../../sdk/values/codecs/codec.ts";
import { isRefusedByStore } from "../states/download.ts";
import { exits, isPassing, Stopped, Unfinished } from "../errors.ts";
import type { Timeline } from "../runs/tree.ts";
import { lineOf, type End } from "./files.ts";

export interface Source {
  readonly client: Pick<Client, "listRuns" | "run" | "getTimeline">;
  /** Set if `client` has no codec, and encoded runs must stay encoded in the archive. */
  readonly sealing?: { readonly client: Source["client"]; readonly codecs: Codecs } | undefined;
  /** Large values are downloaded through this transport. */
  readonly transport: Pick<Transport, "open">;
  readonly calls: CallOptions;
  readonly prefix: string;
  /** A run that no codec of the client can read is exported without its values. */
  readonly allowsEncoded: boolean;
  /** The maximum length of a timeline. The line of a run with a longer one has only its beginning. */
  readonly timelineCharactersMax: number;
  /** The export continues although runs may be deleted, or the store of the cluster refuses values. */
  readonly acceptsGap: boolean;
  readonly warn: (message: string) => void;
  /** Reports a part of a run that the archive will never have. */
  readonly onLoss: (message: string) => void;
}

export interface Line {
  readonly end: End;
  readonly bytes: Buffer;
  /** The keys of the large values that the run refers to. */
  readonly keys: readonly string[];
}

type Filter = NonNullable<Parameters<Client["listRuns"]>[0]>;
type Ended = RunSummaryOut & End;

/** The export reads at most this many runs at the same time. */
const readsMax = 8;
/** The export searches at most this many of the newest runs for one that a codec can read. */
const witnessesMax = 1000;

/**
 * A store that refuses may only be unmounted, and a run gets only one line. So the user decides whether its value is lost.
 * @throws Unfinished
 */
export function checkGivenUp({ acceptsGap }: Source, ID: string, error: unknown): void {
  if (acceptsGap || (isSlctError(error, "no_store") && error.details["reason"] === "not_configured")) return;
  const giveUp = "If it can never be read, add --accept-gap once.";
  throw new Unfinished(error, `The next export continues with this large value of ${ID}. ${giveUp}`);
}

/** The options of a call that may need a large value. */
export function callsOf({ calls }: Source): CallOptions {
  const onRetry = (error: SlctError) => {
    if (isRefusedByStore(error)) throw error;
  };
  return { ...calls, onRetry };
}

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
  const read = async () => (await Promise.all(batch.map((run) => exportLine(source, run)))).flat();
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

/**
 * A codec may hide the steps of a run too. The line of such a run has what the nodes show of it, and in `Encoded` the
 * whole line as the codec encodes it.
 */
async function exportLine(source: Source, listed: Ended): Promise<Line[]> {
  const { sealing } = source;
  if (sealing === undefined || listed.Codec === undefined) return readLine(source, listed);
  const lines = await readLine({ ...source, client: sealing.client }, listed);
  const seal = async (line: Line) => {
    const whole = JSON.parse(String(line.bytes)) as Timeline;
    const Encoded = await encode(sealing.codecs, whole);
    return {
      ...line,
      bytes: lineOf({ ...listed, Records: [], Missing: ["steps"], Complete: whole.Complete, Encoded }),
    };
  };
  return Promise.all(lines.map(seal));
}

/** @returns no line if the run has changed since the list. After a retry it ends again, and is exported then. */
async function readLine(source: Source, listed: Ended): Promise<Line[]> {
  const { ID, Version, EndedAt } = listed;
  const noSteps: Timeline = { ID, Records: [], Missing: ["steps"], Complete: false };
  let problem: unknown;
  const orElse =
    <T>(substitute: T) =>
    async (error: unknown) => {
      await checkIsOfRun(source, ID, error);
      problem ??= error;
      return substitute;
    };
  try {
    const timeline = await readPages(source, ID).catch(orElse(noSteps));
    // The run is read last, so it shows any change between the pages of the timeline.
    const run = await source.client.run(ID).get(callsOf(source)).catch(orElse(listed));
    if (run.Version !== Version || run.EndedAt !== EndedAt) return [];
    const isWished = isSlctError(problem, "encoded");
    let line: Line;
    try {
      line = lineWith(listed, { ...run, Now: undefined, ...timeline, ...(isWished && { Complete: true }) });
    } catch (tooLarge) {
      problem = tooLarge;
      line = lineWith(listed, { ...listed, ...noSteps });
    }
    if (problem !== undefined && !isWished)
      source.onLoss(`${ID} cannot be read, so its line lacks steps or values: ${(problem as Error).message}`);
    return [line];
  } catch (error) {
    if (!isSlctError(error, "not_found")) throw error;
    source.warn(`${ID} was deleted before it could be read`);
    return [];
  }
}

/** Only references count: any user can type the text of a key into an input. */
function lineWith({ ID, Version, EndedAt }: End, fields: object): Line {
  const bytes = lineOf(fields);
  const keys = new Set<string>();
  const collect = (_: string, value: unknown) => {
    if (isReference(value)) keys.add(value.$slct);
    return value;
  };
  if (bytes.includes(keyMark)) JSON.parse(String(bytes), collect);
  return { end: { ID, Version, EndedAt }, bytes, keys: [...keys] };
}

/**
 * An error that this run causes in every export must not keep all later runs out of the archive.
 * @throws the error if a later export can do better, because the run gets only one line
 */
async function checkIsOfRun(source: Source, ID: string, error: unknown): Promise<void> {
  source.calls.signal?.throwIfAborted();
  if (isRefusedByStore(error)) return checkGivenUp(source, ID, error);
  if (!isSlctError(error)) return;
  const codec = error.details["Codec"];
  if (error.code === "encoded" || codec !== undefined) {
    if (source.allowsEncoded || (error.code !== "encoded" && (await readsAnyRun(source, codec)))) return;
    const advice = "Give its codec with --codec FILE. With --allow-encoded, it is exported without values and steps.";
    throw new Stopped(exits.data, `${ID} cannot be decoded: ${error.message}`, advice);
  }
  if (isPassing(error) || error.status === 401 || error.code === "not_found") throw error;
}

/** If the client can read another run of this codec, it has the right key, and a run that it cannot read is damaged. */
async function readsAnyRun(source: Source, codec: unknown): Promise<boolean> {
  let seen = 0;
  for await (const { ID, Codec } of runsOf(source, { order: "newest" })) {
    if (++seen > witnessesMax) break;
    if (
      Codec === codec &&
      (await source.client
        .run(ID)
        .get(source.calls)
        .catch(() => undefined))
    )
      return true;
  }
  return false;
}

async function readPages(source: Source, ID: string): Promise<Timeline> {
  const { client, timelineCharactersMax, onLoss } = source;
  const ask = (page: Page) => client.getTimeline(ID, { ...callsOf(source), ...page, values: "full", items: true });
  const Records: RecordOut[] = [];
  let rest: Pick<TimelineOut, "Totals" | "Missing"> = {};
  let characters = 0;
  for await (const { Records: records, Totals, Missing, Cursor } of pages(ask, {})) {
    Records.push(...records);
    rest = { ...rest, ...(Totals && { Totals }), ...(Missing && { Missing }) };
    if (Cursor === null) break;
    characters += JSON.stringify(records).length;
    if (characters <= timelineCharactersMax) continue;
    onLoss(`the timeline of ${ID} is too long for one line, which has its first ${Records.length} records`);
    return { ID, Records, ...rest, Complete: false };
  }
  return { ID, Records, ...rest, Complete: true };
}
