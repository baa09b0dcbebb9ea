/**
 * The findings about signals and values whose send has succeeded, and that no code has dealt with.
 */
import { splitId } from "../../protocol/frozen/names.ts";
import type { FindingOut } from "../../protocol/http/inspection.ts";
import { inboxName } from "../../protocol/names.ts";
import { countText } from "../../runs/views/phrase.ts";
import type { Buffered } from "../../select/channels/chan.ts";
import { keys } from "../../select/keys.ts";
import { unreadIn } from "../../select/rows.ts";
import { isEnded } from "../../select/states/draft.ts";
import type { Chan, State } from "../../select/types.ts";
import type { Survey } from "./findings.ts";
import type { Reader } from "./reader.ts";

/** A returned value usually meets its next receiver at once, so only a long wait needs a person. */
const returnedMsMax = 10 * 60_000;
/** A run may never end, and nothing tells that somebody has looked at what it has dropped. */
const droppedMsMax = 7 * 86_400_000;
/** The channels that a finding names. */
const namedMax = 3;

/** @param inboxes the channels of the run's inboxes, if it has ended */
export function unreadOf(state: State, inboxes: readonly Chan[], { nowMs }: Survey): FindingOut | undefined {
  const values = unreadIn(state);
  const isShown = state.signals && (isEnded(state.status) || nowMs - state.signals.atMs < droppedMsMax);
  const { atMs = Infinity, dropped = 0, names: ofDropped = [] } = (isShown && state.signals) || {};
  const filled = inboxes.filter(({ count }) => count > 0);
  const count = filled.reduce((sum, inbox) => sum + inbox.count, values.length + dropped);
  if (count === 0) return undefined;
  const ofInboxes = filled.map(({ id }) => inboxName(state.id, id, undefined));
  const all = [...new Set([...values.map(({ chan }) => splitId(String(chan)).id), ...ofInboxes, ...ofDropped])];
  const names = all.slice(0, namedMax).join(", ") + (all.length > namedMax ? " and others" : "");
  const ofSignals = count === 1 ? "1 signal or value" : `${count.toLocaleString("en")} signals or values`;
  return {
    Kind: "unread",
    Since: Math.floor(Math.min(atMs, ...values.map((value) => value.atMs))),
    Members: [state.id],
    Error: `Its code has not dealt with ${count > values.length ? ofSignals : countText(count, "value")} from ${names}.`,
  };
}

export function returnedOf(reader: Reader, chan: Chan, { nowMs, olderMs }: Survey): FindingOut | undefined {
  const { id, first, returnedSinceMs = nowMs } = chan;
  if (nowMs - returnedSinceMs < Math.max(olderMs, returnedMsMax)) return undefined;
  const from = reader.get<Buffered>(keys.value(id, first))?.from;
  const sender = from === undefined ? undefined : reader.party(from).ID;
  return { Kind: "returned", Since: Math.floor(returnedSinceMs), Members: sender ? [sender] : [], Chan: id };
}
