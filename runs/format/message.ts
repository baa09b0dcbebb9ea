/**
 * The first turn of a message to an object. Its sender does this turn, so that the entry that stores the message also sends
 * it, and messages keep their order.
 */
import { caseOps } from "../../protocol/http/case-ops.ts";
import { present } from "../../protocol/frozen/present.ts";
import { splitId } from "../../protocol/frozen/names.ts";
import { inlineBytesMax, isHidden } from "../../protocol/large-values.ts";
import { inboxChannel, isMessage, objectOf, promiseChannel, scheduleName, typeOf } from "../../protocol/names.ts";
import type { CallbackBody, SpawnBody } from "../../protocol/http/requests.ts";
import type { Json } from "../../protocol/http/responses.ts";
import { readAs, writeRun } from "./format.ts";
import { labelOf } from "./operation.ts";
import { keySeed, secret } from "./random.ts";
import { startSelect, type RunningData, type StoredData } from "./run.ts";
import { firstData, firstState, type NewRun } from "./start.ts";

/** The input of the run of a message. */
export interface Message {
  readonly key: string;
  readonly handler: string;
  readonly input: Json;
}

/** Undefined if the run is no message. Anybody may have made its data. */
export function recipientOf(id: string, { input, dates = [] }: RunningData): NewRun["to"] {
  const { key } = (input ?? {}) as Partial<Message>;
  const isValid = isMessage(id) && Array.isArray(dates) && dates.every(Array.isArray);
  return isValid && typeof key === "string" ? { id: objectOf(id, key) } : undefined;
}

/** The state of a new run, and that of the object to which it is sent. */
export function newStates(run: NewRun, Callback?: CallbackBody | null): SpawnBody[] {
  if (run.to === undefined || run.startAt !== undefined) return [firstState(run, writeRun(run.data), Callback)];
  const { id, data } = run;
  const { version, seed, callers = [], raw, headers } = data;
  const { key, handler, input } = data.input as unknown as Message;
  const object = run.to.id;
  const name = typeOf(splitId(object).id);
  const reply = promiseChannel(splitId(id).id, "2", secret(seed, "promise", "2"));
  // Each path begins with the field `input`.
  const dates = data.dates?.map((path) => path.slice(1));
  const Data = present({ keys: keySeed(seed), handler, input, dates, reply, version, callers, raw, headers });
  const send = { ID: "3", Cases: [{ Op: caseOps.send, Chan: inboxChannel(object), Data }] };
  const journal = [
    { op: startSelect, is: startSelect, at: 0, case: 0 },
    { op: "1", is: labelOf({ kind: "spawn", name }), did: true as const },
  ];
  // The input is stored only in the select that sends it.
  const sent = writeRun({ ...data, input: { key, handler }, dates: undefined, turn: 1, journal });
  const ofObject = firstData({ process: name, version, seed: secret(seed, "seed", "1") }, { input: null }, true);
  return [
    withKeptMessage(firstState(run, sent, Callback, send)),
    ...newStates({ id: object, data: ofObject }, Callback),
  ];
}

/** A copy with more JSON values could make a request too large that fits without it. */
const valuesMax = 10_000;
/**
 * The limit for an encoded value is higher, because a codec adds a third to the longest value that stays out of the
 * store.
 */
const encodedLengthMax = 1.5 * inlineBytesMax;

/**
 * The new state with a copy of what its first select sends, for the timeline and the archive, because the channel forgets
 * it. Call this again after that value was encoded or uploaded.
 */
export function withKeptMessage(state: SpawnBody): SpawnBody {
  const first = state.Selects?.[0]?.Cases?.[0];
  const { id } = splitId(state.ID);
  if (first?.Op !== caseOps.send || !isMessage(id) || id.startsWith(scheduleName)) return state;
  // A message without a value keeps null, so that a second start can tell it from one whose value is too large.
  const { input = null } = first.Data as { readonly input?: Json };
  const data = state.Data as StoredData;
  const sent = fits(input) ? input : undefined;
  const journal = data.journal?.map((entry) => (readAs(entry, "effect") ? { ...entry, sent } : entry));
  return { ...state, Data: { ...data, journal } };
}

function fits(value: Json): boolean {
  const lengthMax = isHidden(value) ? encodedLengthMax : inlineBytesMax;
  return countOf(value) <= valuesMax && JSON.stringify(value).length <= lengthMax;
}

function countOf(value: unknown): number {
  const parts: unknown[] = typeof value === "object" && value !== null ? Object.values(value) : [];
  return parts.reduce((count: number, part) => count + countOf(part), 1);
}
