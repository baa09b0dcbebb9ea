/**
 * The names and stored formats of limits. Workers of different releases read each other's, and so do nodes and clients.
 *
 * A limit of a definition has a rule, which is a limit of the engine. Gates, tickets and permits are how workers of 0.2.0 and 0.3.0
 * enforce it up to cluster version 2.
 * The design: docs/decisions/039-admission.md.
 */
import { parseDuration } from "./duration.js";
import { longFingerprint } from "./frozen/fingerprint.js";
import { partOf } from "./names.js";

export const limitKinds: readonly LimitKind[] = ["concurrency", "rate"];
/** A limit counts the runs that have not ended, or the starts in a period. */
export type LimitKind = "concurrency" | "rate";

// -------------------------------------------------------------------------------------------------------------- values

/** So much at once, or so much in each `periodMs`. Null: there is no limit. */
export interface Bound {
  readonly count: number | null;
  readonly periodMs?: number;
}

export const countMax = 1e12;

/** Reads `5`, `2/s`, `100/15m` or `none`. @returns undefined if it is no value of this kind of limit */
export function parseBound(kind: LimitKind, value: number | string): Bound | undefined {
  if (value === Infinity || value === "none") return { count: null };
  const [, amount = NaN, period = ""] = /^\s*(\d+)\s*\/\s*(.+)$/.exec(String(value)) ?? [];
  const count = kind === "rate" ? Number(amount) : String(value).trim() === "" ? NaN : Number(value);
  if (!Number.isInteger(count) || count < 0 || count > countMax) return undefined;
  if (kind === "concurrency") return { count };
  const periodMs = Math.ceil(parseDuration(/^\d/.test(period) ? period : `1${period}`) ?? 0);
  return periodMs > 0 && periodMs <= countMax ? { count, periodMs } : undefined;
}

const units = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000 });

/** Reverse of {@link parseBound}. */
export function boundText({ count, periodMs }: Bound): string {
  if (count === null || periodMs === undefined) return String(count ?? "none");
  const [unit, ms] = units.find(([, ms]) => periodMs % ms === 0) ?? ["ms", 1];
  return `${count}/${periodMs === ms ? "" : periodMs / ms}${unit}`;
}

// --------------------------------------------------------------------------------------------------------------- names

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

/** Reverse of {@link ruleId}, for an ID without its namespace. Undefined if it is no rule. */
export function readRuleId(id: string): LimitName | undefined {
  const [kind, name = "", keys] = id.startsWith(rulePrefix) ? id.slice(rulePrefix.length).split("/") : [];
  if (kind !== "concurrency" && kind !== "rate") return undefined;
  const isShared = name.startsWith("~");
  return { kind, name: name.slice(isShared ? 1 : 0), isShared, isKeyed: keys !== undefined };
}

/** The channel that is closed with the rule when it changes for the `number`th time. */
export function ruleChannel(rule: string, number: number): string {
  return `${rule}/~${number}`;
}

const noKey = "all";

/** A key as a part of a name. */
export function keyPart(key: string): string {
  return key === noKey ? longFingerprint(key) : partOf(key);
}

/** Release 0.2.0 has the same IDs, so both releases count at the same gate. */
export function gateId({ kind, name, isShared }: LimitName, key: string | undefined): string {
  const own = key === undefined ? (isShared ? [] : [noKey]) : [keyPart(key)];
  return [limitType, kind, `${isShared && key !== undefined ? "~" : ""}${partOf(name)}`, ...own].join("/");
}

/** Reverse of {@link gateId}, for an ID without its namespace. Undefined if it is no gate. */
export function readGateId(id: string): (LimitName & { readonly key: string | undefined }) | undefined {
  const [type, kind, name = "", key] = id.split("/");
  if (type !== limitType || (kind !== "concurrency" && kind !== "rate")) return undefined;
  if (key === undefined) return { kind, name, isShared: true, isKeyed: false, key };
  const [isShared, isKeyed] = [name.startsWith("~"), key !== noKey];
  return { kind, name: name.slice(isShared ? 1 : 0), isShared, isKeyed, key: isKeyed ? key : undefined };
}

/**
 * The channels of a gate.
 * - `priority`: runs tell at which priorities they wait.
 * - `next`: a blocked gate takes one waiting run from here, and so learns that it has a backlog.
 * - `full`: a gate without room takes the runs that do not wait.
 * - `in`: the messages {@link Notice}.
 * - `check`, `replace`: its permits wait here, the oldest first.
 * - `answer`: nothing comes here. Its heads wait at it too, so that their states name the gate.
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

/** Reverse of {@link queueChannel}. */
export function readQueueChannel(chan: unknown): { readonly gate: string; readonly priority: number } | undefined {
  const [, gate, priority] = /^(.+)\/~queue\/(-?\d+)$/s.exec(String(chan)) ?? [];
  return gate === undefined ? undefined : { gate, priority: Number(priority) };
}

/** The channel that the gate closes with the {@link Answer} for a ticket. */
export function answerChannel(pass: string): string {
  return `${pass}/answer`;
}

// ---------------------------------------------------------------------------------------------------------------- rule

/** `Data` of the state of a rule, and the value of its channels. */
export interface Rule extends LimitName {
  readonly format: 1;
  /** Counts its changes, from 1. */
  readonly number: number;
  /** What the highest version has in its definition. */
  readonly declared: Bound;
  /** The same as text, if a stored definition has set it. Workers of 0.3.0 copy it, and cannot change `declared` then. */
  readonly defined?: string | undefined;
  /** What an operator has set for all keys, and for single ones. */
  readonly set?: Bound | undefined;
  readonly keys?: readonly (readonly [key: string, Bound])[] | undefined;
  /** When it last became stricter. A run that had passed before, and has not started, must pass again. */
  readonly loweredAt?: number;
}

export function ruleIn(data: unknown): Rule | undefined {
  return (data as Partial<Rule> | null | undefined)?.format === 1 ? (data as Rule) : undefined;
}

/**
 * `slct/client` exports it, so that the declarations of a library can name every member of a client.
 * @internal
 */
export interface DeclaredRule {
  readonly rule: Rule;
  /** No worker had declared the limit before. */
  readonly isNew: boolean;
}

/** Keys of one limit that have a value of their own. Each change of the rule sends them to all its gates. */
export const keysMax = 100;

/** @param key as a part of a name */
export function boundOf({ declared, set, keys = [] }: Rule, key: string | undefined): Bound {
  return keys.find(([one]) => keyPart(one) === key)?.[1] ?? set ?? declared;
}

// ---------------------------------------------------------------------------------------------------------------- gate

/** What a run sends to a gate. Release 0.2.0 writes and reads only the bound, `id` and `permit`. */
export interface Ticket extends Bound {
  readonly id: string;
  /** A channel that is closed as long as the run exists. */
  readonly permit: string;
  /** A channel that the run closes: with `true` when it has started, and without a value to give the permit back. */
  readonly pass?: string;
  readonly priority?: number;
  /** Default 1. */
  readonly weight?: number;
  readonly full?: "drop" | "replace";
  /** At a rate: how long after it has passed the run may start. */
  readonly withinMs?: number;
}

/** From the hand-out of a run to the start of its code. */
export const startMsMax = 2000;

/** A run closes this channel to give its permit back. A ticket of 0.2.0 has no `pass`, so it gets a default name. */
export function passOf({ pass, permit }: Pick<Ticket, "pass" | "permit">): string {
  return pass ?? `${permit}/pass`;
}

/** For a run that the gate has taken from its queue without letting it pass at once. A number: it has passed at that time. */
export type Answer = number | "dropped" | "replaced";

export const replacedReason = "a newer run has replaced it";

export type Notice =
  /** A permit has ended. `startedAt`: its run counts for a rate. */
  | { readonly freed: number; readonly startedAt?: number }
  /** No run is to pass for so long. */
  | { readonly holdMs: number };

/** `Data` of a gate, as far as this release reads it. In release 0.2.0 a gate was a run, with `slct` in place of `gate`. */
export interface Gate {
  readonly gate: 2;
  readonly bound: Bound;
  /** The weight of its permits. At a rate these are the runs that have passed and not started. */
  readonly used: number;
  /** At a rate: the weights that have started, by time, the oldest first. */
  readonly starts?: readonly (readonly [atMs: number, weight: number])[] | undefined;
  /** Runs that have left the queue and wait for an answer, in their order. */
  readonly heads?: readonly Ticket[] | undefined;
  readonly heldUntil?: number | undefined;
  /** It has seen a ticket with a weight. */
  readonly isWeighed?: true | undefined;
}

export function isGate(data: unknown): data is Gate {
  return (data as Partial<Gate> | null | undefined)?.gate === 2;
}

// --------------------------------------------------------------------------------------------------------------- answers

/** A limit that workers have declared. Values are written as `5`, `100/15m` or `none`. */
export interface LimitOut {
  readonly Name: string;
  readonly Kind: LimitKind;
  /** It counts for each key. */
  readonly Keyed: boolean;
  /** The value that applies. */
  readonly Value: string;
  /** That of the definition. It differs after `setLimit`. */
  readonly Declared: string;
  /** Keys that have a value of their own. */
  readonly Keys: readonly { readonly Key: string; readonly Value: string }[];
}
