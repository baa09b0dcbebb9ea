/**
 * The findings about values whose send has succeeded, and that no code has dealt with.
 */
import { splitId } from "../../protocol/frozen/names.js";
import type { FindingOut } from "../../protocol/inspection.js";
import { countText } from "../../runs/views/phrase.js";
import type { Buffered } from "../../select/channels/chan.js";
import { keys } from "../../select/keys.js";
import { unreadIn } from "../../select/rows.js";
import type { Chan, State } from "../../select/types.js";
import type { Survey } from "./findings.js";
import type { Reader } from "./reader.js";

/** A returned value usually meets its next receiver at once, so only a long wait needs a person. */
const returnedMsMax = 10 * 60_000;
/** The channels that a finding names. */
const namedMax = 3;

export function unreadOf(state: State): FindingOut | undefined {
  const values = unreadIn(state);
  if (values.length === 0) return undefined;
  const chans = [...new Set(values.map(({ chan }) => splitId(String(chan)).id))];
  const names = chans.slice(0, namedMax).join(", ") + (chans.length > namedMax ? " and other channels" : "");
  return {
    Kind: "unread",
    Since: Math.floor(Math.min(...values.map(({ atMs }) => atMs))),
    Members: [state.id],
    Error: `Its code has not dealt with ${countText(values.length, "value")} from ${names}.`,
  };
}

export function returnedOf(reader: Reader, chan: Chan, { nowMs, olderMs }: Survey): FindingOut | undefined {
  const { id, first, returnedSinceMs = nowMs } = chan;
  if (nowMs - returnedSinceMs < Math.max(olderMs, returnedMsMax)) return undefined;
  const from = reader.get<Buffered>(keys.value(id, first))?.from;
  const sender = from === undefined ? undefined : reader.party(from).ID;
  return { Kind: "returned", Since: Math.floor(returnedSinceMs), Members: sender ? [sender] : [], Chan: id };
}
