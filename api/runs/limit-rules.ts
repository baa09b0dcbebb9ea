/**
 * Gives the rule of a limit the trait `Limit`, which the engine enforces. Clients write only the data of the rule
 * (protocol/limits.ts). Any client can write such data, so each reader here checks what it returns.
 */
import { keyPart, rulePrefix } from "../../protocol/frozen/limits.ts";
import { splitId } from "../../protocol/frozen/names.ts";
import type { Command } from "../../select/command.ts";
import type { Bound, Limit } from "../../select/types.ts";

type Fields = Readonly<Record<string, unknown>>;

const decoder = new TextDecoder();
/** A rate that is lifted keeps a period, so that its places are still spent. */
const liftedPeriodMs = 1000;

export function withLimitOfRule<C extends Command>(command: C): C {
  if (command.kind !== "put" && command.kind !== "patch") return command;
  const { id, data, limit } = command;
  if (limit !== undefined || !data || !splitId(id).id.startsWith(rulePrefix)) return command;
  const rule = fieldsOf(JSON.parse(decoder.decode(data)));
  return rule["format"] === 1 && rule["declared"] ? { ...command, limit: limitOf(rule) } : command;
}

function limitOf({ kind, declared, set, keys }: Fields): Limit {
  const period = kind === "rate" && { periodMs: boundIn(declared).periodMs ?? liftedPeriodMs };
  const ofKeys = listOf(keys)
    .map(listOf)
    .flatMap(([key, bound]) =>
      typeof key === "string" && bound ? [[keyPart(key), { ...period, ...boundIn(bound) }] as const] : [],
    );
  return { ...period, ...boundIn(set ?? declared), ...(ofKeys.length > 0 && { keys: ofKeys }) };
}

function boundIn(value: unknown): Bound {
  const { count, periodMs } = fieldsOf(value);
  return { count: isCount(count) ? count : null, ...(isCount(periodMs) && { periodMs: periodMs || 1 }) };
}

function fieldsOf(value: unknown): Fields {
  return typeof value === "object" && value !== null ? (value as Fields) : {};
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
