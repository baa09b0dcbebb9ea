/**
 * `slct backup remove URL`: deletes the continuous backup of a cluster that no longer runs.
 */
import { removeBackup } from "../../../cluster/restore/removal.ts";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import { countText } from "../../../runs/views/phrase.ts";
import { variableOf } from "../../node/config/options.ts";
import { isStoreUrl, searchOf, type Source } from "./continuous.ts";
import { exits, noteOf, UsageError } from "../errors.ts";
import type { Output } from "../output/output.ts";

/** @returns the exit code */
export async function remove(out: Output, source: Source, isForced: boolean): Promise<number> {
  const { url, fromCluster: clusterId, env } = source;
  if (!isStoreUrl(url)) throw new UsageError(`${url} is no URL`, "Give the URL of --backup-to.");
  if (source.at !== undefined || source.index !== undefined)
    throw new UsageError("this command removes a whole backup", "Leave out --at and --index.");
  if (clusterId === undefined || clusterId.includes("/"))
    throw new UsageError("say whose backup to remove", "Add --from-cluster ID, with the ID of the old cluster.");
  const search = searchOf(source);
  const valuesTo = [source.valuesTo, env[variableOf("valuesTo")]];
  const open = (other: string) => openObjectStore(other, env);
  const abandonedStore = source.valuesTo ? open(source.valuesTo) : undefined;
  const removal = { ...search, clusterId, isForced, abandonedStore, valuesTo, open };
  const { objects, values, kept, isUnfinished } = await removeBackup(removal);
  const folder = `${search.store.url}/${clusterId}`;
  const KeptValues = [...kept.values()].reduce((sum, count) => sum + count, 0);
  const summary = { URL: folder, Cluster: clusterId, Objects: objects, Values: values, KeptValues };
  const sentence = `Removed ${folder}: ${countText(objects, "object")} and ${countText(values, "large value")}.`;
  await out.done(summary, folder, sentence);
  for (const [reason, count] of kept) out.warn(noteOf(`kept ${countText(count, "large value")}, because ${reason}`));
  return isUnfinished ? exits.data : 0;
}
