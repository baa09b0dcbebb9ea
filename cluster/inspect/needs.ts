/**
 * Finds which runs must continue before a select of a run can fire. Unlike partners.ts, this file does not guess: it
 * knows only the channels and the places of the SDK.
 */
import { cancelSelect, namespaceOf, resultOwner } from "../../protocol/frozen/names.ts";
import { inboxChannel, isReplyOf, isInboxOf, isMessage, isPromiseOf, ownerOf } from "../../protocol/names.ts";
import { isSchedule } from "../../runs/views/waiting.ts";
import { dataOf } from "../../select/states/data.ts";
import { keys } from "../../select/keys.ts";
import type { Case, Raw, Select, State } from "../../select/types.ts";
import type { Holders } from "./holders.ts";
import { partnersOf } from "./partners.ts";
import type { Reader } from "./reader.ts";
import { takeWaitOf } from "./takes.ts";

/** The case can fire when one of these runs continues. */
export interface Need {
  readonly runs: readonly string[];
  /** The words before the ID of such a run. */
  readonly text: string;
  /** Any branch of that run can serve the case. Otherwise its main branch must continue. */
  readonly isOfAnyBranch: boolean;
  /** The time at which the needed run has taken the request. */
  readonly askedMs?: number | undefined;
}

export interface Wait {
  readonly select: string;
  /** One need for each case. Undefined if a timer or anybody outside can end the wait. */
  readonly needs: readonly Need[] | undefined;
  /** The select waits only for signals and requests. */
  readonly isListening: boolean;
}

const decoder = new TextDecoder();

/** The waits of a state that waits. Its cancellation is among them only if the run has a time limit. */
export function waitsWithNeeds(reader: Reader, holders: Holders, state: State): Wait[] {
  const selects = state.selects.filter(({ id, cases }) => id !== cancelSelect || cases.some(({ op }) => op === "time"));
  return selects.map((select) => {
    const cases = [...select.cases.entries()].filter(([, one]) => !("chan" in one) || one.chan !== null);
    const isTimed = cases.some(([, one]) => one.op === "time");
    const needs = isTimed ? [] : cases.map(([at, one]) => needOf(reader, holders, { state, select, at, one }));
    const isKnown = needs.length > 0 && needs.every((need) => need !== undefined);
    const isListening = cases.every(([, one]) => one.op === "recv" && isInboxOf(state.id, one.chan ?? ""));
    return { select: select.id, needs: isKnown ? needs : undefined, isListening };
  });
}

interface WaitingCase {
  readonly state: State;
  readonly select: Select;
  readonly at: number;
  readonly one: Case;
}

function needOf(reader: Reader, holders: Holders, { state, select, at, one }: WaitingCase): Need | undefined {
  if (one.op === "take") {
    const runs = holders.of(reader, takeWaitOf(reader, select, at));
    return runs && { runs, text: "a place that is held by", isOfAnyBranch: runs.includes(state.id) };
  }
  if (!("chan" in one) || one.chan === null) return undefined;
  const { op, chan } = one;
  const owner = ownerOf(chan);
  if (owner === undefined) return undefined;
  if (op === "send") {
    if (chan === inboxChannel(owner)) return { runs: [owner], text: "its turn at", isOfAnyBranch: false };
    return isInboxOf(owner, chan) ? { runs: [owner], text: "a receive by", isOfAnyBranch: true } : undefined;
  }
  if (resultOwner(chan) === owner) return { runs: [owner], text: "the result of", isOfAnyBranch: false };
  if (isReplyOf(owner, chan)) {
    const record = reader.chan(chan);
    const askedMs = record && reader.waiter(record, op, keys.waiter(select.seq, at))?.sinceMs;
    return { runs: [owner], text: "the reply of", isOfAnyBranch: true, askedMs };
  }
  if (!isMessage(state.id) || !isPromiseOf(state.id, chan)) return undefined;
  const partners = partnersOf(reader, state, { chan, side: op });
  const runs = partners.flatMap(({ ID, Because }) => (ID !== undefined && Because === "holder" ? ID : []));
  return runs.length > 0 ? { runs, text: "the reply of", isOfAnyBranch: false } : undefined;
}

/** The parts of the variables and of the state of a schedule that matter here: see sdk/library/schedules/scheduler.ts. */
interface ScheduleVars {
  readonly paused?: unknown;
  readonly last?: unknown;
  readonly times?: { readonly overlap?: unknown } | null;
}
interface ScheduleData {
  readonly loops?: Record<string, { readonly carry?: { readonly runs?: unknown } | null } | null> | null;
}

/** A schedule that does not overlap its runs waits for the end of each earlier one. Other states have no such waits. */
export function waitsOfSchedule(reader: Reader, state: State): Wait[] {
  const { paused, last, times } = (isSchedule(state.id) && parsed<ScheduleVars>(reader, state.vars)) || {};
  if (paused === true || !times || times.overlap === "allow" || times.overlap === "cancel") return [];
  // A codec hides the state, but not the last run.
  const frames = Object.values(parsed<ScheduleData>(reader, dataOf(reader, state))?.loops ?? {});
  const listed = frames.flatMap((frame) => frame?.carry?.runs ?? []) as readonly ({ readonly id?: unknown } | null)[];
  const ids = [...listed.map((run) => run?.id), last].filter((id) => typeof id === "string");
  const runs = [...new Set(ids)].map((id) => namespaceOf(state.id) + id).filter((id) => reader.state(id));
  return runs.map((id) => {
    return { select: "", needs: [{ runs: [id], text: "the end of", isOfAnyBranch: false }], isListening: false };
  });
}

function parsed<T>(reader: Reader, raw: Raw | undefined): T | undefined {
  reader.spend(raw?.length);
  return raw && (JSON.parse(decoder.decode(raw)) as T);
}
