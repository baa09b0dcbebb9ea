/**
 * Reads the names and the JSON with which workers of 0.2.0 and 0.3.0 enforce limits (protocol/limits.ts).
 *
 * Any client can write such data, and no entry may make the engine throw. So each reader checks what it returns.
 */
import {
  gateId,
  keyPart,
  permitPrefix,
  readGateId,
  readRuleId,
  ruleId,
  rulePrefix,
} from "../../../protocol/frozen/limits.js";
import { present } from "../../../protocol/frozen/present.js";
import type { Ticket } from "../../../protocol/earlier/gates.js";
import { namespaceOf } from "../../../protocol/frozen/names.js";
import type { Bound, Limit, Need, Raw, StateId } from "../../types.js";

export type PoolName = Pick<Need, "limit" | "key">;
export type Fields = Readonly<Record<string, unknown>>;

const decoder = new TextDecoder();
/** A rate that is lifted keeps a period, so that its places are still spent. */
const liftedPeriodMs = 1000;

export function roleOf(id: StateId): "rule" | "permit" | "gate" | undefined {
  const name = id.slice(namespaceOf(id).length);
  if (name.startsWith(rulePrefix)) return "rule";
  return name.startsWith(permitPrefix) ? "permit" : poolOf(id) && "gate";
}

export function poolOf(gate: StateId): PoolName | undefined {
  const space = namespaceOf(gate);
  const name = readGateId(gate.slice(space.length));
  return name && { limit: space + ruleId(name), ...(name.key && { key: name.key }) };
}

/** Reverse of {@link poolOf}. */
export function gateOf({ limit, key }: PoolName): StateId | undefined {
  const space = namespaceOf(limit);
  const name = readRuleId(limit.slice(space.length));
  const gate = name && space + gateId(name, key || undefined);
  const found = gate === undefined ? undefined : poolOf(gate);
  return found?.limit === limit && found.key === (key || undefined) ? gate : undefined;
}

/** The `limit` trait for a state with this data. Undefined unless the state is a rule. */
export function limitIn(id: StateId, data: Raw | null | undefined): Limit | undefined {
  if (!id.startsWith(rulePrefix, namespaceOf(id).length)) return undefined;
  const { format, kind, declared, set, keys } = fieldsOf(parse(data));
  if (format !== 1 || !declared) return undefined;
  const period = kind === "rate" && { periodMs: boundIn(declared).periodMs ?? liftedPeriodMs };
  const ofKeys = listOf(keys)
    .map(listOf)
    .flatMap(([key, bound]) =>
      typeof key === "string" && bound ? [[keyPart(key), { ...period, ...boundIn(bound) }] as const] : [],
    );
  return { ...period, ...boundIn(set ?? declared), ...(ofKeys.length > 0 && { keys: ofKeys }) };
}

export function boundIn(value: unknown): Bound {
  const { count, periodMs } = fieldsOf(value);
  return { count: isCount(count) ? count : null, ...(isCount(periodMs) && { periodMs: periodMs || 1 }) };
}

/** Reads a ticket. The names in a ticket have no namespace. */
export function ticketIn(value: unknown): Ticket | undefined {
  const { id, permit, pass, priority, weight, full, withinMs } = fieldsOf(value);
  if (!isName(id) || !isName(permit)) return undefined;
  const { count, periodMs } = boundIn(value);
  return present({
    count,
    periodMs,
    id,
    permit,
    pass: isName(pass) ? pass : undefined,
    priority: Number.isSafeInteger(priority) ? (priority as number) : undefined,
    weight: isCount(weight) ? weight : undefined,
    full: full === "drop" || full === "replace" ? full : undefined,
    withinMs: isCount(withinMs) ? withinMs : undefined,
  });
}

export function parse(raw: Raw | null | undefined): unknown {
  return raw && JSON.parse(decoder.decode(raw));
}

export function fieldsOf(value: unknown): Fields {
  return typeof value === "object" && value !== null ? (value as Fields) : {};
}

export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

export function isName(value: unknown): value is string {
  return typeof value === "string" && value !== "" && !/[\p{Cc}\p{Cs}]/u.test(value);
}
