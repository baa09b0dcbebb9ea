/**
 * Tells from the selects of a run what it waits for, also at which limit, and puts that into words. No codec hides the selects.
 */
import { caseOps } from "../../protocol/http/case-ops.ts";
import type { CaseOut, SelectOut, StateOut } from "../../protocol/http/responses.ts";
import type { LimitUseOut, WaitOut } from "../../protocol/http/inspection.ts";
import { isOfLimit, readRuleId, type LimitName } from "../../protocol/frozen/limits.ts";
import { resultOwner, splitId } from "../../protocol/frozen/names.ts";
import { inboxChannel, inboxName, isInboxOf, isMessage, isPromiseOf, ownerOf } from "../../protocol/names.ts";
import { isReceiptChannel, isReplyOf, requestNameIn, scheduleName, typeOf } from "../../protocol/names.ts";
import { present } from "../../protocol/frozen/present.ts";
import type { LimitWaitOut, RecordCaseOut, RecordOut } from "../../protocol/http/runs.ts";

/**
 * What a case of the run `id` waits for, in the terms of its code: a signal, a child, a promise or an object.
 * @param names see {@link inboxNamesIn}
 * @returns undefined for a channel that the code uses as a channel
 */
export function awaitedText(id: string, { Op, Chan }: AnyCase, names?: readonly string[]): string | undefined {
  const owner = ownerOf(Chan ?? "");
  if (!Chan || owner === undefined || isOfLimit(Chan)) return undefined;
  const request = requestNameIn(Chan, names);
  if (request !== undefined)
    return Op === "send" ? `${owner} to take the request ${request}` : `the request ${request}`;
  if (isReplyOf(owner, Chan)) return `the reply of ${owner}`;
  if (Op === "send") {
    if (Chan === inboxChannel(owner)) return `its turn at ${owner}`;
    return isInboxOf(owner, Chan) ? `${owner} to take the signal ${inboxName(owner, Chan, names)}` : undefined;
  }
  if (isInboxOf(id, Chan)) return `the signal ${inboxName(id, Chan, names)}`;
  if (isReceiptChannel(Chan)) return "the receipt of a value that it has sent";
  if (isPromiseOf(id, Chan)) return isMessage(id) ? "the reply of its object" : "a promise";
  if (Chan === inboxChannel(id)) return "its next message";
  return resultOwner(Chan) === owner ? `the result of ${owner}` : undefined;
}

type AnyCase = { readonly Op: string; readonly Chan?: string | null };

/** Any case of a wait of the run `id`, as a noun. */
export function caseText(id: string, one: RecordCaseOut, names?: readonly string[]): string {
  const { Op, Chan, Inbox } = one;
  if (Op === "time") return "its timer";
  if (Op === "default") return "the default";
  if (Chan === null) return "the nil channel";
  if (Chan === undefined) return "a hidden channel";
  return awaitedText(id, one, Inbox ? [Inbox] : names) ?? `${Op === "send" ? "a receiver on" : "a value from"} ${Chan}`;
}

/** Whether the node knows of nobody who uses the other side of exactly this channel. */
export function isUnserved({ Partners }: WaitOut): boolean {
  return Partners.every(({ Because }) => Because === "similar");
}

/** The inboxes that the run `id` waits at in these records. */
export function inboxesOf(id: string, records: readonly RecordOut[]): { inbox: string; chan: string }[] {
  const cases = records.flatMap(({ Status, Cases = [] }) => (Status === "waiting" ? Cases : []));
  return cases.flatMap(({ Op, Chan, Inbox }) =>
    Op === "recv" && Chan && isInboxOf(id, Chan) && !requestNameIn(Chan, [Inbox])
      ? { inbox: Inbox ?? inboxName(id, Chan, []), chan: Chan }
      : [],
  );
}

/** The names of the inboxes in these waits whose channels have only a fingerprint of the name. */
export function inboxNamesIn(records: readonly RecordOut[] = []): string[] {
  return records.flatMap(({ Cases = [] }) => Cases.flatMap(({ Inbox }) => Inbox ?? []));
}

interface Waiter extends Pick<StateOut, "ID" | "Status"> {
  readonly Selects: readonly { readonly Cases: readonly WaitingCase[] }[];
}

type WaitingCase = Pick<CaseOut, "Op" | "Chan"> & { readonly Needs?: unknown };

/**
 * Whether the run has a wait that only other runs can end. If it has none, a read skips the search of
 * cluster/inspect/stuck.ts.
 */
export function mayBeStuck({ ID, Status, Selects }: Waiter): boolean {
  if (Status !== "waiting") return false;
  if (isMessage(ID) || isSchedule(ID)) return true;
  const needsRun = ({ Needs, Chan }: WaitingCase) => Needs !== undefined || (ownerOf(String(Chan)) ?? ID) !== ID;
  return Selects.some(({ Cases }) => Cases.some(needsRun) && !Cases.some(({ Op }) => Op === caseOps.time));
}

export function isSchedule(id: string): boolean {
  return typeOf(splitId(id).id) === scheduleName;
}

/** A run gets its exact position in a queue if at most this many runs of its priority are ahead of it, or behind it. */
export const placesMax = 10_000;

/** A run that waits for a limit of its definition. */
export interface AtLimit {
  readonly select: SelectOut;
  readonly limit: LimitName & { readonly key: string | undefined };
  readonly nowMs: number;
  /** The run's take has several limits, and `limit` is only the first one. */
  readonly isGuess?: boolean;
}

/**
 * The select of the run that has a take, and the limit of its first need.
 * @param use the limit at which the take stands, if that is known
 */
export function atTake(selects: readonly SelectOut[], nowMs: number, use?: LimitUseOut): AtLimit | undefined {
  for (const select of selects.filter(({ Result }) => Result === undefined)) {
    const take = select.Cases.find(({ Needs, NotBefore = 0 }) => Needs !== undefined && NotBefore <= nowMs);
    const [need, other] = take?.Needs ?? [];
    const { ID, Key } = use ?? { ID: need?.Limit ?? "", Key: need?.Key };
    const name = need && readRuleId(splitId(ID).id);
    if (name) return { select, limit: { ...name, key: Key }, nowMs, isGuess: !use && other !== undefined };
  }
  return undefined;
}

export type LimitFacts = { readonly [K in keyof LimitWaitOut]?: LimitWaitOut[K] | undefined };

export function limitWaitOut({ limit, nowMs, isGuess }: AtLimit, facts: LimitFacts = {}): LimitWaitOut {
  const all = { Name: limit.name, Kind: limit.kind, Key: limit.key, ...facts };
  const name = `the ${all.Kind} limit ${all.Name}${all.Key === undefined ? "" : `, key ${all.Key}`}`;
  const parts = [useText(all), ...stopTexts(all, nowMs), placeText(all)].filter(Boolean);
  const Message = `Waits for ${name}${isGuess ? ", or for another of its limits" : ""}${parts.length > 0 ? ": " : ""}${parts.join("; ")}.`;
  return present({ ...all, Message }) as LimitWaitOut;
}

const number = (count: number) => count.toLocaleString("en");

function useText({ Kind, Value, InUse }: LimitFacts): string | undefined {
  if (Value === undefined || Value === "none") return Value && "it was lifted";
  if (parseInt(Value) === 0) return `it is set to ${Value}, so no run starts`;
  if (Kind === "rate") return Value;
  return InUse === undefined ? `${Value} at once` : `${number(InUse)} of ${number(Number(Value))} in use`;
}

function stopTexts({ HeldUntil, UnservedSince }: LimitFacts, nowMs: number): (string | false)[] {
  return [
    HeldUntil !== undefined && `a step holds the queue for another ${number(Math.ceil((HeldUntil - nowMs) / 1000))} s`,
    UnservedSince !== undefined && "no worker serves the limit",
  ];
}

/** `place 3 of 12` */
export function placeText({ Place, Ahead, Waiting }: LimitFacts): string | undefined {
  if (Waiting === undefined) return undefined;
  if (Place !== undefined) return `place ${number(Place)} of ${number(Waiting)}`;
  return Ahead === undefined
    ? `one of ${number(Waiting)}`
    : `more than ${number(Ahead)} of ${number(Waiting)} are ahead`;
}
