/**
 * Translates what workers and clients of 0.2.0 and 0.3.0 ask of gates and rules into the limits of the engine. So no gate is
 * created, and all releases count against the same limit.
 *
 * The engine translates each command in cluster version 3, because a node may have proposed it without knowing of the rise. A
 * second translation changes nothing.
 */
import {
  boundText,
  gateChannel,
  limitType,
  passOf,
  readQueueChannel,
  replacedReason,
  startMsMax,
} from "../../../protocol/frozen/limits.js";
import type { Ticket } from "../../../protocol/earlier/gates.js";
import { cancelChannel, isPassOf, namespaceOf } from "../../../protocol/frozen/names.js";
import { selectsOf, type PatchCommand, type PutCommand, type Rest, type SpawnSpec } from "../../command.js";
import { rawOf } from "../../json.js";
import type { CaseSpec, ChanId, Closing, Need, Select, SelectSpec, StateId, Take } from "../../types.js";
import { boundIn, fieldsOf, isCount, limitIn, parse, poolOf, ticketIn, type PoolName } from "./stored.js";

export function withoutGates<C extends PutCommand | PatchCommand>(command: C): C {
  const limit = command.limit === undefined ? limitIn(command.id, command.data) : undefined;
  if (limit && command.kind === "patch" && isOverruled(command)) return withoutChange(command) as C;
  const members = limit ? { limit } : runMembers(command);
  return members ? Object.assign({}, command, members) : command;
}

/**
 * Whether a worker of 0.3.0 declares another value than a stored definition has. Its PATCH then only releases the
 * lease.
 */
function isOverruled({ data, lock }: PatchCommand): boolean {
  const { defined, declared } = fieldsOf(parse(data));
  return lock !== undefined && typeof defined === "string" && defined !== boundText(boundIn(declared));
}

function withoutChange({ kind, id, lock = "", digest, requestId }: PatchCommand): PatchCommand {
  return { kind, id, lock, digest, ...(requestId !== undefined && { requestId }) };
}

function runMembers(command: PutCommand | PatchCommand): Partial<PutCommand> | Partial<PatchCommand> | undefined {
  const { id, spawn = [], close = [], free = [], spend = [], rest = [] } = command;
  const ofLimits = spawn.filter((one) => one.id.startsWith(`${namespaceOf(id)}${limitType}/`));
  const passes = close.filter(({ chan }) => isPassOf(id, chan));
  if (ofLimits.length + passes.length === 0) return undefined;
  const namesOf = (hasStarted: boolean) =>
    passes.filter(({ value }) => (parse(value) === true) === hasStarted).map(({ chan }) => chan);
  const selects = selectsOf(command);
  const takes = selects.filter((select) => !tellsPriority(select)).map((select) => withTake(id, select) ?? select);
  return {
    ...(command.kind === "put" ? { selects: takes } : { add: takes }),
    spawn: spawn.filter((one) => !ofLimits.includes(one)),
    free: [...free, ...namesOf(false)],
    spend: [...spend, ...namesOf(true)],
    rest: [...rest, ...ofLimits.flatMap(restsOf)],
  };
}

/**
 * Whether the select tells a gate the priority of its run. The engine drops it, and reads the priority from the state.
 */
function tellsPriority({ cases: [first] }: SelectSpec): boolean {
  return first?.op === "send" && gateAt(first.chan, "priority") !== undefined;
}

/** A run waits for a gate in a select whose first case sends its ticket to a queue. Undefined for any other select. */
export function withTake(id: StateId, select: SelectSpec | Select): SelectSpec | undefined {
  const [send] = select.cases;
  if (send?.op !== "send" || send.chan === null) return undefined;
  const pool = poolOf(readQueueChannel(send.chan)?.gate ?? "");
  const ticket = pool && ticketIn(parse(send.data));
  return pool && ticket && { ...select, cases: [takeOf(id, { pool, ticket, queue: send.chan })] };
}

export function takeOf(id: StateId, { pool, ticket, queue }: { pool: PoolName; ticket: Ticket; queue: ChanId }): Take {
  const { weight, full, pass } = ticket;
  const weighed = weight && full !== "replace" ? { weight } : {};
  const need: Need = { ...pool, ...weighed, ...(full && { full }), fallback: boundIn(ticket) };
  // Only a ticket of 0.2.0 has no pass.
  const earlier = { chan: queue, ...(pass === undefined && { ticket: rawOf({ ...ticket }) }), ...spentAfter(ticket) };
  return { op: "take", needs: [need], as: namespaceOf(id) + passOf(ticket), evict: evictionOf(id), earlier };
}

export function evictionOf(id: StateId): Closing {
  return { chan: cancelChannel(id), value: rawOf(replacedReason) };
}

/** A worker of 0.2.0 reports no start. One of 0.3.0 queues again if its run begins later than the ticket allows. */
export function spentAfter({ periodMs, withinMs }: Ticket): { spentAfterMs?: number } {
  if (periodMs === undefined) return {};
  return { spentAfterMs: withinMs === undefined ? 0 : withinMs + startMsMax };
}

/**
 * A step makes a queue rest by spawning a small state that sends a notice to the gate. This turns the notice into a
 * rest.
 */
function restsOf({ selects }: SpawnSpec): Rest[] {
  const restOf = (one: CaseSpec): Rest[] => {
    if (one.op !== "send") return [];
    const pool = poolOf(gateAt(one.chan, "in") ?? "");
    const { holdMs } = fieldsOf(parse(one.data));
    return pool && isCount(holdMs) ? [{ ...pool, forMs: holdMs }] : [];
  };
  return selects.flatMap(({ cases }) => cases.flatMap(restOf));
}

/** The gate whose channel with this name is `chan`. */
export function gateAt(chan: ChanId | null, name: "priority" | "in"): StateId | undefined {
  const end = gateChannel("", name);
  const gate = chan?.endsWith(end) ? chan.slice(0, -end.length) : "";
  return poolOf(gate) && gate;
}
