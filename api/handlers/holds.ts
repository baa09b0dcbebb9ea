/**
 * `/hold` and `/release`. select/leases/holds.ts has the rules of a hold.
 */
import { holdOut } from "../../cluster/inspect/holds.js";
import { frozenVersion } from "../../migrations/version.js";
import { SlctError } from "../../protocol/errors.js";
import { isScope, type HoldsOut } from "../../protocol/holds.js";
import { present } from "../../protocol/frozen/present.js";
import type { CommandOf } from "../../select/command.js";
import { visibleTo } from "../access/rights.js";
import { accepted, freshen, json, neededBodyOf, submit, type Exchange, type Reply } from "../exchange.js";
import { namePrefix, plainText, refuse } from "../wire/values.js";

const reasonLengthMax = 256;

export async function getHolds(exchange: Exchange): Promise<Reply> {
  await freshen(exchange);
  return holdsReply(exchange);
}

export async function beginHold(exchange: Exchange): Promise<Reply> {
  const { Scope, Reason } = await neededBodyOf(exchange, "HoldBody");
  const reason = Reason ? plainText(Reason, "Reason", reasonLengthMax) : undefined;
  return change(exchange, { kind: "beginHold", scope: scopeOf(exchange, Scope), ...present({ reason }) });
}

export async function endHold(exchange: Exchange): Promise<Reply> {
  const { Scope } = await neededBodyOf(exchange, "EndHoldBody");
  return change(exchange, { kind: "endHold", scope: scopeOf(exchange, Scope) });
}

/**
 * The frozen engine knows no holds. A cluster that was restored from an older backup has one nevertheless, so it takes no
 * polls until its version has risen.
 * @throws SlctError `no_leader`, which clients retry
 */
export function refuseInFrozenVersion({ api: { node } }: Exchange): void {
  if (node.clusterVersion > frozenVersion) return;
  const cause = `Holds need cluster version ${frozenVersion + 1}, and this cluster has ${node.clusterVersion}`;
  throw new SlctError("no_leader", `${cause}. Upgrade and start all nodes, without --cluster-version-max.`);
}

async function change(exchange: Exchange, command: CommandOf<"beginHold" | "endHold">): Promise<Reply> {
  await freshen(exchange);
  refuseInFrozenVersion(exchange);
  accepted(await submit(exchange, command));
  return holdsReply(exchange);
}

function scopeOf({ api }: Exchange, given: string): string {
  const prefix = namePrefix(given, "Scope", api.rules.limits.idBytesMax);
  if (isScope(prefix)) return prefix;
  return refuse('Scope must be "" for the cluster, a namespace such as "shop:", or a workflow such as "shop:order/".');
}

function holdsReply({ api: { node }, caller }: Exchange): Reply {
  const visible = caller ? visibleTo(caller) : [""];
  const shown = node.holds.filter(({ scope }) => visible.some((one) => one.startsWith(scope) || scope.startsWith(one)));
  return json(200, { Holds: shown.map(holdOut) } satisfies HoldsOut, node.appliedIndex);
}
