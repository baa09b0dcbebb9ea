/**
 * The wait-for graph: the waiting cases of a state, the states that they lead to, and the deadlocks among them.
 *
 * Any one case wakes a state. So a cycle counts only if no known partner that can be reached from it is able to act (a
 * knot, in the OR model of deadlocks).
 */
import { isEnded } from "../../select/states/draft.ts";
import { keys } from "../../select/keys.ts";
import type { Steps } from "../../select/txn.ts";
import type { Select, State } from "../../select/types.ts";
import type { FindingOut, LinkOut, WaitOut } from "../../protocol/http/inspection.ts";
import { isRoutine, partnersOf } from "./partners.ts";
import type { Reader } from "./reader.ts";
import { takeWaitOf, waitsOnlyForHolders } from "./takes.ts";

/** The most cases that are read of one state, and the most links that one search follows. */
const casesMax = 1000;
const linksMax = 2000;

export function* waitsOf(reader: Reader, state: State): Steps<readonly WaitOut[]> {
  const known = reader.waits.get(state);
  if (known) return known;
  const waits: WaitOut[] = [];
  for (const select of state.selects.filter(({ result }) => !result))
    for (const at of select.cases.keys()) {
      if (waits.length >= casesMax || reader.givesUp()) {
        reader.isComplete = false;
        return waits;
      }
      waits.push(waitOf(reader, state, select, at));
      reader.spend();
      if (reader.endsStep()) yield;
    }
  reader.waits.set(state, waits);
  return waits;
}

function waitOf(reader: Reader, state: State, select: Select, at: number): WaitOut {
  const one = select.cases[at];
  if (one?.op === "take") return takeWaitOf(reader, select, at);
  const Op = one?.op === "send" || one?.op === "recv" ? one.op : "time";
  const wait: { -readonly [K in keyof WaitOut]: WaitOut[K] } = { Select: select.id, Case: at, Op, Partners: [] };
  if (select.offered?.suspendedMs !== undefined) wait.Suspended = true;
  if (one?.op === "time") wait.At = one.deadlineMs;
  if (one === undefined || !("chan" in one) || (one.chan !== null && !reader.sees(one.chan))) return wait;
  wait.Chan = one.chan;
  if (one.chan === null) return wait;
  const position = { chan: one.chan, side: one.op };
  const chan = reader.chan(one.chan);
  const waiter = chan && reader.waiter(chan, one.op, keys.waiter(select.seq, at));
  if (waiter) {
    wait.Since = Math.floor(waiter.sinceMs);
    wait.Of = chan[`${one.op}q`].count;
    wait.Buffer = chan.buffer;
  } else if (one.notBeforeMs !== undefined) wait.At = one.notBeforeMs;
  if (isRoutine(reader, state, position)) wait.Routine = true;
  else wait.Partners = partnersOf(reader, state, position);
  return wait;
}

/** All that one state waits for, directly or not. */
export interface Reach {
  /** By ID, the nearest first. */
  readonly states: Map<string, { readonly state: State; readonly links: readonly LinkOut[] }>;
  /** One of the states can act, or the search has not seen everything. Then there is no deadlock. */
  isOpen: boolean;
  /** The time of the first timer of these states. */
  untilMs: number;
}

/** @param whole continue even when it is clear that there is no deadlock */
export function* reachOf(reader: Reader, start: State, whole: boolean): Steps<Reach> {
  const reach: Reach = { states: new Map(), isOpen: false, untilMs: Infinity };
  const ids = new Set([start.id]);
  let count = 0;
  for (const id of ids) {
    const state = id === start.id ? start : reader.state(id);
    if (state?.status !== "waiting") reach.isOpen = true;
    if (reach.isOpen && !whole) break;
    if (state?.status !== "waiting") continue;
    const waits = yield* waitsOf(reader, state);
    const links = waits.flatMap((wait) => linksOf(id, wait));
    reach.states.set(id, { state, links });
    for (const link of links) ids.add(link.For);
    for (const { At = Infinity } of waits) reach.untilMs = Math.min(reach.untilMs, At);
    const isCut = (count += links.length) > linksMax || !reader.waits.has(state) || reader.givesUp();
    const isPartial = isCut || waits.some(isHidden);
    if (isPartial) reader.isComplete = false;
    reach.isOpen ||= isPartial || waits.some((wait) => isServedFromOutside(reader, wait));
    if (isCut) break;
    if (reader.endsStep()) yield;
  }
  return reach;
}

export function isHidden({ Op, Chan, Limit, At, Partners }: WaitOut): boolean {
  if (Op === "take" ? (Limit ?? At) === undefined : Op !== "time" && Chan === undefined) return true;
  return Partners.some(({ Kind, Because }) => Kind === "hidden" && Because !== "similar");
}

function isServedFromOutside(reader: Reader, wait: WaitOut): boolean {
  if (wait.Suspended) return true;
  if (wait.Op === "take") return !waitsOnlyForHolders(reader, wait);
  const [latest] = wait.Partners;
  return latest?.Kind === "request" && latest.Because === "earlier";
}

function linksOf(ID: string, { Op, Limit, Chan = Limit?.ID, Partners }: WaitOut): LinkOut[] {
  if (Op === "time" || Chan == null) return [];
  return Partners.flatMap(({ ID: For, Status, Because }) =>
    For && Status && !isEnded(Status) && Because !== "similar" ? { ID, Op, Chan, For, Because } : [],
  );
}

/** The shortest cycle through the state `id`, as a finding. */
export function deadlockOf(reader: Reader, { states, isOpen, untilMs }: Reach, id: string): FindingOut | undefined {
  if (isOpen) return undefined;
  const reachedBy = new Map<string, LinkOut | undefined>([[id, undefined]]);
  for (const from of reachedBy.keys()) {
    reader.spend();
    const links = states.get(from)?.links ?? [];
    for (const link of links) if (!reachedBy.has(link.For)) reachedBy.set(link.For, link);
    const Links: LinkOut[] = [];
    for (let link = links.find(({ For }) => For === id); link; link = reachedBy.get(link.ID)) Links.unshift(link);
    if (Links.length === 0) continue;
    const members = Links.flatMap(({ ID }) => states.get(ID)?.state ?? []);
    // The members were read at different times. They wait together only if none has changed since.
    if (members.some((one) => reader.state(one.id)?.version !== one.version)) return undefined;
    const Since = Math.floor(Math.max(...members.map(({ updatedAtMs }) => updatedAtMs)));
    const Members = members.map((one) => one.id);
    return { Kind: "circle", Since, Members, Links, ...(untilMs < Infinity && { Until: untilMs }) };
  }
  return undefined;
}
