/**
 * Refuses the fields of a write that the frozen engine would drop with harm: nobody would settle the receipt of a send, and
 * a returned value would be lost. It may ignore `seen`, `mute`, `unread` and `group`, and then keeps its own rules.
 */
import { SlctError } from "../protocol/errors.ts";
import { selectsOf, type PatchCommand, type PutCommand } from "../select/command.ts";
import { receiptsIn } from "../select/handover/receipts.ts";
import { frozenVersion } from "./version.ts";

/** @throws SlctError `not_ready` */
export function refuseNewerFields(command: PutCommand | PatchCommand, clusterVersion: number): void {
  if (clusterVersion > frozenVersion) return;
  const selects = [...selectsOf(command), ...(command.spawn ?? []).flatMap((child) => child.selects)];
  if (command.returned === undefined && receiptsIn(selects).length === 0) return;
  const cause = `Receipts and returns need cluster version ${frozenVersion + 1}, and this cluster has ${clusterVersion}`;
  throw new SlctError("not_ready", `${cause}. Upgrade all nodes, and start them without --cluster-version-max.`);
}

/**
 * The frozen engine knows no holds. A cluster that was restored from an older backup has one nevertheless, so it also takes
 * no polls until its version has risen.
 * @throws SlctError `no_leader`, which clients retry
 */
export function refuseHolds(clusterVersion: number): void {
  if (clusterVersion > frozenVersion) return;
  const cause = `Holds need cluster version ${frozenVersion + 1}, and this cluster has ${clusterVersion}`;
  throw new SlctError("no_leader", `${cause}. Upgrade and start all nodes, without --cluster-version-max.`);
}
