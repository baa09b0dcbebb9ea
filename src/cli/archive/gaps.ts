/**
 * Finds out whether retention may have deleted runs that the archive lacks.
 *
 * A deleted run leaves no trace. But retention deletes runs in the order of
 * their ends. So nothing is lost while the cluster still has a run that is older than all those which the archive lacks.
 * Without such a run, the retention time decides, unless the cluster contradicts it: it may have been shorter before.
 */
import { ignoring } from "../../../sdk/values/errors.js";
import { exits, Stopped } from "../errors.js";
import { spanText } from "../output/text.js";
import type { End } from "./files.js";
import type { Progress } from "./progress.js";
import { runsOf, type Source } from "./source.js";

/** A failed run stays as long as its caller, so it does not show how far retention has come. */
const endStatuses = ["completed", "cancelled", "terminated"] as const;

/** @returns the error that names the gap, if there may be one */
export async function findGap(
  source: Source,
  progress: Progress,
  { nowMs, retentionMs }: { readonly nowMs: number; readonly retentionMs: number },
): Promise<Stopped | undefined> {
  const { CompleteUntil, LastRuns, GapAccepted } = progress;
  if (CompleteUntil === undefined || (await hasRunBefore(source, CompleteUntil + 1))) return undefined;
  const since = new Date(CompleteUntil).toISOString();
  const lost = `runs that ended after ${since} may have been deleted before their export`;
  const goOn = "To go on without them, add --accept-gap once.";
  const retention = spanText(retentionMs);
  if (nowMs - CompleteUntil > retentionMs) {
    const reason = `That is ${spanText(nowMs - CompleteUntil)} ago, and the retention time is ${retention}.`;
    return new Stopped(exits.data, lost, reason, `${goOn} Then export more often, or keep runs longer.`);
  }
  const [last] = LastRuns;
  if (last === undefined || GapAccepted || nowMs - last.EndedAt >= retentionMs || (await exists(source, last)))
    return undefined;
  const reason = `${last.ID} and all runs before it are deleted, although the retention time of ${retention} is not over.`;
  return new Stopped(
    exits.data,
    lost,
    reason,
    `If the nodes have kept runs for a shorter time, give it with --retention. ${goOn}`,
  );
}

async function hasRunBefore(source: Source, before: number): Promise<boolean> {
  for (const status of endStatuses) {
    // Retention keeps a run that has a failed compensation, so such a run proves nothing either.
    for await (const run of runsOf(source, { status, before, order: "newest" }))
      if (run.Problem?.Code !== "owed") return true;
  }
  return false;
}

/** A run that was retried or restarted is missing among the ended runs, but retention has not deleted it. */
async function exists({ client, calls }: Source, { ID }: End): Promise<boolean> {
  return (await client.run(ID).get(calls).catch(ignoring("not_found"))) !== undefined;
}
