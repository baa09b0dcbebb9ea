/**
 * The names and values of limits that the engine uses to order takes. They are frozen: see README.md. The stored formats
 * are in ../limits.ts.
 */
import { longFingerprint } from "./fingerprint.ts";
import { partOf, splitId } from "./names.ts";

/** A limit counts the runs that have not ended, or the starts in a period. */
export type LimitKind = "concurrency" | "rate";

/** The value of a limit: `count` at once, or `count` in each `periodMs`. A null count means that there is no limit. */
export interface Bound {
  readonly count: number | null;
  readonly periodMs?: number;
}

const units = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000 });

/** Writes a bound as `parseBound` reads it. */
export function boundText({ count, periodMs }: Bound): string {
  if (count === null || periodMs === undefined) return String(count ?? "none");
  const [unit, ms] = units.find(([, ms]) => periodMs % ms === 0) ?? ["ms", 1];
  return `${count}/${periodMs === ms ? "" : periodMs / ms}${unit}`;
}

/** The type of all states that belong to limits. */
export const limitType = "slct.limit";

/** What tells limits apart. */
export interface LimitName {
  readonly kind: LimitKind;
  /** The workflow or `queue:activity`, or the name that definitions share. In IDs, a long one is a fingerprint. */
  readonly name: string;
  readonly isShared: boolean;
  readonly isKeyed: boolean;
}

export const rulePrefix = `${limitType}/~rule/`;

/** The ID of the state with the rule. It also identifies the limit. */
export function ruleId({ kind, name, isShared, isKeyed }: LimitName): string {
  return `${rulePrefix}${kind}/${isShared ? "~" : ""}${partOf(name)}${isKeyed ? "/keys" : ""}`;
}

/** Parses the result of {@link ruleId}, without a namespace. Returns undefined if the ID is not that of a rule. */
export function readRuleId(id: string): LimitName | undefined {
  const [kind, name = "", keys] = id.startsWith(rulePrefix) ? id.slice(rulePrefix.length).split("/") : [];
  if (kind !== "concurrency" && kind !== "rate") return undefined;
  const isShared = name.startsWith("~");
  return { kind, name: name.slice(isShared ? 1 : 0), isShared, isKeyed: keys !== undefined };
}

const noKey = "all";

/** A key as a part of a name. */
export function keyPart(key: string): string {
  return key === noKey ? longFingerprint(key) : partOf(key);
}

export const replacedReason = "a newer run has replaced it";

/** Whether the name belongs to the rule or the definition of a limit, or to one of their channels. */
export function isOfLimit(name: string): boolean {
  return splitId(name).id.startsWith(`${limitType}/`);
}
