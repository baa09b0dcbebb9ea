/**
 * Refuses a request that needs a feature which the cluster does not have yet (protocol/frozen/features.ts).
 */
import type { Node } from "../cluster/node.js";
import { SlctError } from "../protocol/errors.js";
import { features, has, type RefusedFeature } from "../protocol/frozen/features.js";
import { selectsOf, type Command, type PatchCommand, type PutCommand, type Traits } from "../select/command.js";
import type { CaseSpec, SelectSpec } from "../select/types.js";

/** @throws SlctError `not_ready` */
export async function checkFeature(node: Node, feature: RefusedFeature): Promise<void> {
  if (has(node.clusterVersion, feature)) return;
  // Another node may know already that the version has risen.
  await node.fresh({ stale: false, minIndex: 0 });
  if (!has(node.clusterVersion, feature)) throw new SlctError("not_ready", refusalOf(feature));
}

function refusalOf(feature: RefusedFeature): string {
  const { refusal, since } = features[feature];
  return `${refusal} when all nodes run the same release, and none has a --cluster-version-max below ${since}.`;
}

/**
 * The engine applies these fields in any cluster version, so every request and every response to a callback must pass
 * here.
 * @throws SlctError `not_ready`
 */
export async function checkNewFields(node: Node, command: Command): Promise<void> {
  if (!has(node.clusterVersion, "references") && casesOf(command).some((one) => "ofRun" in one))
    await checkFeature(node, "references");
  if (!has(node.clusterVersion, "timely") && allSelectsOf(command).some(({ choice }) => choice === "timely"))
    await checkFeature(node, "timely");
  if (command.kind !== "put" && command.kind !== "patch") return;
  if (isAtomic(command)) await checkFeature(node, "atomicChanges");
  if (hasEndTraits(command) || command.spawn?.some(hasEndTraits)) await checkFeature(node, "endTraits");
  if (command.spendAfterMs !== undefined) await checkFeature(node, "lateSpends");
  if (command.rest?.some(({ forMs }) => forMs === null)) await checkFeature(node, "endedRests");
  if (!has(node.clusterVersion, "takes") && usesLimits(command)) await checkFeature(node, "takes");
}

function usesLimits(command: PutCommand | PatchCommand): boolean {
  const { free, spend, rest, spawn = [] } = command;
  if ((free ?? spend ?? rest) !== undefined || [command, ...spawn].some(({ limit }) => limit)) return true;
  return casesOf(command).some(({ op }) => op === "take");
}

function casesOf(command: Command): readonly CaseSpec[] {
  return allSelectsOf(command).flatMap(({ cases }) => cases);
}

function allSelectsOf(command: Command): readonly Pick<SelectSpec, "cases" | "choice">[] {
  if (command.kind === "select") return [command];
  if (command.kind !== "put" && command.kind !== "patch") return [];
  return [...selectsOf(command), ...(command.spawn ?? []).flatMap((one) => one.selects)];
}

function isAtomic(command: PutCommand | PatchCommand): boolean {
  const own =
    command.kind === "put" ? (command.send ?? command.ifEnded) : (command.force ?? command.amend ?? command.nest);
  return (
    (own ?? command.if ?? command.reopen ?? command.replace) !== undefined ||
    (command.close ?? []).some(({ ifOpen }) => ifOpen)
  );
}

function hasEndTraits({ atEnd, resumeOn }: Traits): boolean {
  return (atEnd ?? resumeOn) != null;
}
