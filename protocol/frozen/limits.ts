/**
 * The names and values of limits that the engine uses: to order takes, and to convert and translate the gates of 0.2.0 and
 * 0.3.0. They are frozen: see README.md. The stored formats are in ../limits.ts.
 */
import { longFingerprint } from "./fingerprint.js";
import { partOf, splitId } from "./names.js";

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

export const permitPrefix = `${limitType}/~permit/`;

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

/** Release 0.2.0 has the same IDs, so both releases count at the same gate. */
export function gateId({ kind, name, isShared }: LimitName, key: string | undefined): string {
  const withoutKey = isShared ? [] : [noKey];
  const own = key === undefined ? withoutKey : [keyPart(key)];
  return [limitType, kind, `${isShared && key !== undefined ? "~" : ""}${partOf(name)}`, ...own].join("/");
}

/** Parses the result of {@link gateId}, without a namespace. Returns undefined if the ID is not that of a gate. */
export function readGateId(id: string): (LimitName & { readonly key: string | undefined }) | undefined {
  const [type, kind, name = "", key] = id.split("/");
  if (type !== limitType || (kind !== "concurrency" && kind !== "rate")) return undefined;
  if (key === undefined) return { kind, name, isShared: true, isKeyed: false, key };
  const isShared = name.startsWith("~");
  const isKeyed = key !== noKey;
  return { kind, name: name.slice(isShared ? 1 : 0), isShared, isKeyed, key: isKeyed ? key : undefined };
}

/**
 * The channels of a gate.
 * - `priority`: runs tell at which priorities they wait.
 * - `next`: a blocked gate takes one waiting run from here, and so learns that it has a backlog.
 * - `full`: a gate without room takes the runs that do not wait.
 * - `in`: the messages `Notice`.
 * - `check`, `replace`: the gate's permits wait here, the oldest first.
 * - The last channel gets no values. The runs at the head of the queue wait at it too, so that their states name the
 *   gate.
 */
export function gateChannel(
  gate: string,
  name: "priority" | "next" | "full" | "in" | "check" | "replace" | "answer",
): string {
  return `${gate}/~${name}`;
}

export function queueChannel(gate: string, priority: number): string {
  return `${gate}/~queue/${priority}`;
}

/** Parses the result of {@link queueChannel}. */
export function readQueueChannel(chan: unknown): { readonly gate: string; readonly priority: number } | undefined {
  const [, gate, priority] = /^(.+)\/~queue\/(-?\d+)$/s.exec(String(chan)) ?? [];
  return gate === undefined ? undefined : { gate, priority: Number(priority) };
}

/** The channel that the gate closes with the `GateReply` for a ticket. */
export function gateReplyChannel(pass: string): string {
  return `${pass}/answer`;
}

/** The longest time from the delivery of a run to the start of its code. */
export const startMsMax = 2000;

/** A run closes this channel to release its permit. A ticket of 0.2.0 has no `pass`, so it gets a default name. */
export function passOf({ pass, permit }: { readonly pass?: string; readonly permit: string }): string {
  return pass ?? `${permit}/pass`;
}

export const replacedReason = "a newer run has replaced it";

/** Whether the name belongs to a rule, a gate, a permit, or one of their channels. */
export function isOfLimit(name: string): boolean {
  return splitId(name).id.startsWith(`${limitType}/`);
}
