/**
 * Finds the runs that keep a waiting run from continuing: its children, their children, and the objects that they call.
 *
 * The command and the console use this search. It reads only the nearest runs one by one, and leaves out what the token
 * may not read.
 */
import { ownProblemOf } from "../../../runs/views/advice.ts";
import type { LinkOut, WhyOut } from "../../../protocol/http/inspection.ts";
import { typeOf } from "../../../protocol/names.ts";
import type { RunOut, RunsOut } from "../../../protocol/http/runs.ts";
import type { Blocker, Situation, Surroundings } from "../../../runs/views/situation.ts";
import { isOfLimit } from "../../../protocol/frozen/limits.ts";

/** Each function gives undefined if the service refuses the request. */
export interface RunReader {
  readonly getRun: (id: string) => Promise<RunOut | undefined>;
  readonly listRuns: (filter: {
    type: string;
    status?: "retrying" | "paused";
    counts?: true;
    limit: number;
  }) => Promise<RunsOut | undefined>;
  /** The dry run of a forced retry. */
  readonly previewRetry: (id: string) => Promise<object | undefined>;
}

/** At most this many runs are read one by one. If there are more, lists find those that are retrying or paused. */
const readsMax = 20;
const listed = { typesMax: 5, runsMax: 1000 } as const;
const blockersMax = 3;

/** Reads what other runs add to the explanation of a run or a state. */
export async function readSurroundings({ why, run }: Situation, reader: RunReader): Promise<Surroundings> {
  const isRetrying = run?.Problem?.Code === "retrying";
  const page = isRetrying ? await reader.listRuns({ type: run.Type, counts: true, limit: 1 }) : undefined;
  const others = page?.Counts && { count: Math.max(0, page.Counts.retrying - 1), isComplete: page.Complete !== false };
  const last = run?.Limit?.Value === "0" ? undefined : run?.Limit?.Holders?.at(-1);
  const holder = last && (await reader.getRun(last.ID));
  // A refusal that `force` lifts names the ways out, so its dry run is worth a look too.
  const mayRetry = run?.Status === "failed" || run?.Problem?.Code === "owed";
  const canRetry = mayRetry && (await reader.previewRetry(run.ID)) !== undefined;
  return { others, holder, canRetry, blockers: why ? await findBlockers(why, reader) : [] };
}

/** Runs with a problem come first, and among them the nearest. */
async function findBlockers({ ID, Links }: WhyOut, reader: RunReader): Promise<Blocker[]> {
  const paths = pathsFrom(ID, Links);
  const ids = [...paths.keys()].filter((id) => id !== ID);
  const suspects = ids.length > readsMax ? await pausedOrRetrying(ids, reader) : [];
  const chosen = [...new Set([...suspects.slice(0, blockersMax), ...ids])].slice(0, readsMax);
  const runs = (await Promise.all(chosen.map(reader.getRun))).filter((run) => run !== undefined);
  const stuck = runs.filter((run) => ownProblemOf(run) ?? run.Status === "paused");
  const found = stuck.length > 0 ? stuck : runs.filter(({ Limit }) => Limit);
  return found.slice(0, blockersMax).map((run) => ({ run, through: paths.get(run.ID)?.slice(1, -1) ?? [] }));
}

/**
 * The path to each run that `id` waits for. Only links that the code has made count, because a run that has merely used
 * a channel before need not be the cause.
 */
function pathsFrom(id: string, links: readonly LinkOut[]): Map<string, readonly string[]> {
  const paths = new Map([[id, [id] as readonly string[]]]);
  const certain = links.filter(
    ({ Because, Chan }) => (Because === "process" || Because === "holder") && !isOfLimit(Chan),
  );
  for (const [from, path] of paths)
    for (const { ID, For } of certain) if (ID === from && !paths.has(For)) paths.set(For, [...path, For]);
  return paths;
}

async function pausedOrRetrying(ids: readonly string[], { listRuns }: RunReader): Promise<string[]> {
  const types = [...new Set(ids.map(typeOf))].slice(0, listed.typesMax);
  const pages = types.flatMap((type) =>
    (["paused", "retrying"] as const).map((status) => listRuns({ type, status, limit: listed.runsMax })),
  );
  const found = new Set((await Promise.all(pages)).flatMap((page) => page?.Runs.map(({ ID }) => ID) ?? []));
  return ids.filter((id) => found.has(id));
}
