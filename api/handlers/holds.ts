/**
 * `/hold` and `/release`. select/leases/holds.ts has the rules of a hold.
 */
import { isScope, type HoldsOut } from "../../protocol/http/holds.ts";
import { present } from "../../protocol/frozen/present.ts";
import type { CommandOf } from "../../select/command.ts";
import { visibleTo } from "../access/rights.ts";
import { accepted, freshen, json, neededBodyOf, submit, type Exchange, type Reply } from "../exchange.ts";
import { namePrefix, plainText, refuse } from "../wire/values.ts";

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

async function change(exchange: Exchange, command: CommandOf<"beginHold" | "endHold">): Promise<Reply> {
  await freshen(exchange);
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
  const shown = node.holds.filter(({ Scope }) => visible.some((one) => one.startsWith(Scope) || Scope.startsWith(one)));
  return json(200, { Holds: shown } satisfies HoldsOut, node.appliedIndex);
}
