/**
 * Finds who could serve a waiting case. The cluster does not know the code of a workflow, so each partner comes with
 * its evidence, and only the strongest kind of evidence counts.
 */
import { dataOf } from "../../select/states/data.ts";
import { entriesOf } from "../../select/states/journal.ts";
import { chanIn } from "../../select/states/packed.ts";
import { cancelChannel, namespaceOf, resultChannel } from "../../protocol/frozen/names.ts";
import { inboxChannel, isEndChannel, isHeartbeatOf, isMessage, isPrivateTo, ownerOf } from "../../protocol/names.ts";
import type { State, Waiter } from "../../select/types.ts";
import type { PartnerOut } from "../../protocol/http/inspection.ts";
import type { Reader } from "./reader.ts";
import { usersMax } from "./traffic.ts";

type CasePosition = Pick<Waiter, "chan" | "side">;
type Evidence = (reader: Reader, state: State, position: CasePosition) => readonly PartnerOut[];

/** Separators in the name of a channel at which an ID may begin or end. */
const cutsMax = 8;
/** The last entries of a journal that are searched for the name of a promise. */
const entriesMax = 20;
const opposite = { send: "recv", recv: "send" } as const;
const decoder = new TextDecoder();

export function partnersOf(reader: Reader, state: State, position: CasePosition): readonly PartnerOut[] {
  for (const evidence of [byRun, byEarlierUse, byHolder, byOwner, byName] satisfies Evidence[]) {
    const partners = evidence(reader, state, position);
    if (partners.length > 0) return partners;
  }
  return usualPartners(reader, position);
}

/** Whether this is a case that the SDK keeps open without needing a value. */
export function isRoutine(reader: Reader, { id }: State, { chan, side }: CasePosition): boolean {
  if (side === "send") return false;
  if (isEndChannel(chan)) return true;
  return chan === cancelChannel(id) || isHeartbeatOf(id, chan) || (chan === inboxChannel(id) && isRun(reader, id));
}

function isRun(reader: Reader, id: string): boolean {
  return chanIn(reader, cancelChannel(id)) !== undefined;
}

/** A run closes its result channel, and receives from its inbox. */
function byRun(reader: Reader, _: State, { chan, side }: CasePosition): PartnerOut[] {
  const id = ownerOf(chan);
  if (id === undefined || chan !== (side === "recv" ? resultChannel(id) : inboxChannel(id))) return [];
  return isRun(reader, id) ? existing(reader, [id], "process") : [];
}

function byEarlierUse(reader: Reader, state: State, { chan, side }: CasePosition): PartnerOut[] {
  const kinds = side === "send" ? ["sent"] : ["received", "closed"];
  const met = reader
    .changes(state)
    .flatMap(([kind, atMs, , , other, at]) =>
      at === chan && other != null && kinds.includes(kind) ? { state: other, atMs } : [],
    );
  return usersOf(reader, { chan, side: opposite[side] }, met).filter(({ ID }) => ID !== state.id);
}

interface User {
  readonly state: string;
  readonly atMs: number;
  readonly count?: number;
}

/** The users of this side of the channel, the latest first. */
export function usersOf(reader: Reader, { chan, side }: CasePosition, more: readonly User[] = []): PartnerOut[] {
  const last = reader.chan(chan)?.last?.[side];
  const remembered = reader.traffic.chans.get(chan)?.[side].users.toReversed() ?? [];
  const users = new Map<string, User>();
  for (const user of [...remembered, ...(last ? [last] : []), ...more])
    if (!users.has(user.state) && users.size < usersMax) users.set(user.state, user);
  return [...users.values()].map((user) => userOut(reader, user, "earlier"));
}

/** States that have served channels with similar names, the most frequent first. */
export function usualPartners(reader: Reader, { chan, side }: CasePosition): PartnerOut[] {
  const users = reader.similar(chan, opposite[side])?.users.filter(({ count }) => count > 1) ?? [];
  return users.sort((a, b) => b.count - a.count).map((user) => userOut(reader, user, "similar"));
}

function userOut(reader: Reader, { state, atMs, count }: User, Because: PartnerOut["Because"]): PartnerOut {
  return { ...reader.party(state), Because, At: Math.floor(atMs), ...(count !== undefined && { Count: count }) };
}

/** A run passes the name of a promise or of a private channel on: to a child, or in a value that it sends. */
function byHolder(reader: Reader, state: State, { chan }: CasePosition): PartnerOut[] {
  if (!isPrivateTo(state.id, chan)) return [];
  const told = reader
    .changes(state)
    .flatMap(([kind, , , , other]) => (other && (kind === "sent" || kind === "spawned") ? other : []));
  const ids = [...new Set(told)].slice(0, usersMax);
  // A message has one promise, and gives it to its object.
  if (isMessage(state.id)) return existing(reader, ids, "holder");
  const holders = ids.filter((id) => mentions(reader, id, chan));
  return existing(reader, holders, "holder");
}

function mentions(reader: Reader, id: string, chan: string): boolean {
  const state = reader.state(id);
  if (state === undefined) return false;
  const from = Math.max(0, (state.journal?.length ?? 0) - entriesMax);
  const results = state.selects.flatMap(({ result }) => result?.data ?? []);
  return [dataOf(reader, state), ...results, ...entriesOf(reader, state, { from, max: entriesMax })].some((raw) => {
    reader.spend(raw?.length);
    return decoder.decode(raw).includes(JSON.stringify(chan.slice(namespaceOf(chan).length)));
  });
}

function byOwner(reader: Reader, { id }: State, { chan }: CasePosition): PartnerOut[] {
  const owners = reader.chan(chan)?.owners ?? [];
  const ids = owners.flatMap(({ state, untilMs }) => (state !== id && untilMs === undefined ? state : []));
  return existing(reader, [...new Set(ids)].slice(0, usersMax), "owner");
}

/** `ledger/booked`, `from-ledger` and `ledger-to-audit` name the state `ledger`. The longest ID counts. */
function byName(reader: Reader, { id }: State, { chan }: CasePosition): PartnerOut[] {
  const space = chan.startsWith(namespaceOf(id)) ? namespaceOf(id) : "";
  const cuts = [...chan.slice(space.length).matchAll(/[/:._> -]/g)]
    .slice(0, cutsMax)
    .map(({ index }) => space.length + index);
  const heads = [chan, ...cuts.toReversed().map((at) => chan.slice(0, at))];
  const tails = cuts.map((at) => space + chan.slice(at + 1));
  const named = [heads, tails].flatMap((names) => names.find((name) => name === id || reader.state(name)) ?? []);
  const others = [...new Set(named)].filter((name) => name !== id);
  return existing(reader, others, "name");
}

export function existing(reader: Reader, ids: readonly string[], Because: PartnerOut["Because"]): PartnerOut[] {
  return ids.map((id) => ({ ...reader.party(id), Because })).filter(({ Kind, Status }) => Kind === "hidden" || Status);
}
