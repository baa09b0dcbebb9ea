/**
 * Translates what workers and clients of 0.2.0 and 0.3.0 ask of gates and rules into the limits of the engine. So no gate is
 * created, and all releases count against the same limit.
 *
 * Call it before the rights of the token are checked: the names that it adds begin as those that it replaces.
 */
import { has } from "../protocol/features.js";
import { gateChannel, keyPart, limitType, readGateId, readQueueChannel } from "../protocol/limits.js";
import { passOf, replacedReason, ruleId, ruleIn, rulePrefix, startMsMax } from "../protocol/limits.js";
import type { Bound as RuleBound, Notice, Rule, Ticket } from "../protocol/limits.js";
import { cancelChannel, isPassOf, namespaceOf } from "../protocol/names.js";
import type { Command, PatchCommand, PutCommand, Rest, SpawnSpec } from "../select/command.js";
import type { Bound, CaseSpec, Limit, Need, Raw, SelectSpec, Take } from "../select/types.js";
import { present } from "./wire/present.js";

const decoder = new TextDecoder();
const replacedValue = new TextEncoder().encode(JSON.stringify(replacedReason));
/** A rate that is lifted keeps a period, so that its places are still spent. */
const liftedPeriodMs = 1000;

export function translated<C extends Command>(command: C, clusterVersion: number): C {
  if ((command.kind !== "put" && command.kind !== "patch") || !has(clusterVersion, "takes")) return command;
  const isRule = command.id.startsWith(namespaceOf(command.id) + rulePrefix);
  const members = isRule ? ruleMembers(command) : runMembers(command);
  return members ? Object.assign({}, command, members) : command;
}

// ----------------------------------------------------------------------------------------------------------- rules

function ruleMembers({ data, limit }: PutCommand | PatchCommand): { limit: Limit } | undefined {
  const rule = ruleIn(parse(data));
  return rule?.declared && limit === undefined ? { limit: limitOf(rule) } : undefined;
}

function limitOf({ kind, declared, set, keys }: Rule): Limit {
  const boundOf = (bound: RuleBound): Bound =>
    kind === "rate" ? { periodMs: declared.periodMs ?? liftedPeriodMs, ...checked(bound) } : checked(bound);
  const own = keys instanceof Array ? keys.filter((one) => one instanceof Array && one[1]) : [];
  const ofKeys = own.map(([key, bound]) => [keyPart(String(key)), boundOf(bound)] as const);
  return { ...boundOf(set ?? declared), ...(ofKeys.length > 0 && { keys: ofKeys }) };
}

/** The engine trusts its commands, and anybody can write such data. */
function checked({ count, periodMs }: RuleBound): Bound {
  return present({ count: isCount(count) ? count : null, periodMs: isCount(periodMs) ? periodMs || 1 : undefined });
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

// ------------------------------------------------------------------------------------------------------------ runs

function runMembers(command: PutCommand | PatchCommand): Partial<PutCommand> | Partial<PatchCommand> | undefined {
  const { id, spawn = [], close = [], free = [], spend = [], rest = [] } = command;
  const ofLimits = spawn.filter((one) => one.id.startsWith(`${namespaceOf(id)}${limitType}/`));
  const passes = close.filter(({ chan }) => isPassOf(id, chan));
  if (ofLimits.length + passes.length === 0) return undefined;
  const namesOf = (hasStarted: boolean) =>
    passes.filter(({ value }) => (parse(value) === true) === hasStarted).map(({ chan }) => chan);
  const selects = (command.kind === "put" ? command.selects : command.add) ?? [];
  const takes = selects.filter((select) => !tellsPriority(select)).map((select) => withTake(id, select));
  return {
    ...(command.kind === "put" ? { selects: takes } : { add: takes }),
    spawn: spawn.filter((one) => !ofLimits.includes(one)),
    free: [...free, ...namesOf(false)],
    spend: [...spend, ...namesOf(true)],
    rest: [...rest, ...ofLimits.flatMap(restsOf)],
  };
}

/** The engine reads the priority from the state. */
function tellsPriority({ cases: [first] }: SelectSpec): boolean {
  return first?.op === "send" && poolAt(first.chan, "priority") !== undefined;
}

/** A run waits for a gate in a select whose first case sends its ticket to a queue. */
function withTake(id: string, select: SelectSpec): SelectSpec {
  const [send] = select.cases;
  if (send?.op !== "send" || send.chan === null || send.data === undefined) return select;
  const pool = poolOf(readQueueChannel(send.chan)?.gate ?? "");
  const ticket = pool && (parse(send.data) as Ticket | null);
  if (!pool || !ticket) return select;
  const { weight, full, pass } = ticket;
  const need: Need = present({
    ...pool,
    weight: isCount(weight) && weight > 0 && full !== "replace" ? weight : undefined,
    full: full === "drop" || full === "replace" ? full : undefined,
    fallback: checked(ticket),
  });
  const take: Take = {
    op: "take",
    needs: [need],
    as: namespaceOf(id) + passOf(ticket),
    evict: { chan: cancelChannel(id), value: replacedValue },
    // Only a ticket of 0.2.0 has no pass.
    earlier: present({ chan: send.chan, ticket: pass === undefined ? send.data : undefined, ...spentAfter(ticket) }),
  };
  return { ...select, cases: [take] };
}

/** A worker of 0.2.0 reports no start. One of 0.3.0 queues again if its run begins later than the ticket allows. */
function spentAfter({ periodMs, withinMs }: Ticket): { spentAfterMs?: number } {
  if (periodMs === undefined) return {};
  return { spentAfterMs: isCount(withinMs) ? withinMs + startMsMax : 0 };
}

/** A step holds a queue by a small state that sends a notice to the gate. */
function restsOf({ selects }: SpawnSpec): Rest[] {
  const restOf = (one: CaseSpec): Rest[] => {
    const pool = one.op === "send" ? poolAt(one.chan, "in") : undefined;
    const notice = pool && one.op === "send" ? (parse(one.data) as Partial<Notice & { holdMs: number }> | null) : null;
    return pool && isCount(notice?.holdMs) ? [{ ...pool, forMs: notice.holdMs }] : [];
  };
  return selects.flatMap(({ cases }) => cases.flatMap(restOf));
}

type Pool = Pick<Need, "limit" | "key">;

function poolAt(chan: string | null, name: "priority" | "in"): Pool | undefined {
  const end = gateChannel("", name);
  return chan?.endsWith(end) ? poolOf(chan.slice(0, -end.length)) : undefined;
}

function poolOf(gate: string): Pool | undefined {
  const space = namespaceOf(gate);
  const name = readGateId(gate.slice(space.length));
  return name && present({ limit: space + ruleId(name), key: name.key || undefined });
}

function parse(raw: Raw | null | undefined): unknown {
  return raw && JSON.parse(decoder.decode(raw));
}
