/** The past of a process: the history that slct keeps, and the journal that its code keeps. */
import { useState } from "preact/hooks";
import type { JournalOut, StateOut } from "../../protocol/answers.js";
import { isProcessData, runOf } from "../../protocol/run.js";
import type { ChangeKind, ChangeOut, HistoryOut } from "../../protocol/inspection.js";
import { excerpt, membersOf } from "../data/json.js";
import { pace, useLive, type Get } from "../data/live.js";
import { statePath } from "../data/session.js";
import { Branch } from "../parts/code.js";
import { Icon, type Glyph } from "../parts/icon.js";
import { Channel, Party } from "../parts/names.js";
import { Button, Progress, Section } from "../parts/page.js";
import { count, inFull, moment, number } from "../parts/time.js";

const changesAtFirst = 10;
const entriesAtOnce = 20;
const words: Record<ChangeKind, [Glyph, verb: string, beforeOther?: string]> = {
  created: ["plus", "Created", " by "],
  spawned: ["plus", "Started"],
  sent: ["right", "Sent to", ", taken by "],
  received: ["left", "Received on", " from "],
  closed: ["left", "Woken by the close of", " by "],
  time: ["timers", "Woken by the timer of select"],
  default: ["right", "Took the default of select"],
  handed_out: ["out", "Handed to"],
  put_back: ["back", "Put back"],
  changed: ["back", "Stored"],
  released: ["back", "Given back unchanged"],
  error: ["failed", "Attempt failed:"],
  paused: ["paused", "Paused:"],
  resumed: ["running", "Resumed"],
  done: ["done", "Done"],
  failed: ["failed", "Failed"],
};

function change({ Kind, At, Index, Select, Chan, Other, Worker, Reason }: ChangeOut) {
  const [glyph, verb, beforeOther] = words[Kind];
  const what = Chan ? <Channel name={Chan} /> : (Worker ?? Reason ?? Select);
  return (
    <li>
      <Icon of={glyph} />
      <span>{[`${verb} `, what, Other && [beforeOther, <Party who={Other} />]]}</span>
      <small title={`${inFull(At)}, log ${number(Index)}`}>{moment(At)}</small>
    </li>
  );
}

export function History({ state: { ID, Version } }: { state: StateOut }) {
  const [limit, setLimit] = useState(changesAtFirst);
  const live = useLive((get) => get<HistoryOut>(`${statePath(ID)}/history`, { limit }), pace.slow, Version, limit);
  return (
    <Section title="History" more={live.data && `${count(live.data.Total, "change")}, latest first`}>
      <Progress of={live} />
      <ol class="history">{live.data?.Changes.map(change)}</ol>
      {live.data?.Cursor && <Button text="Show earlier changes" look="quiet" run={() => setLimit(100)} />}
    </Section>
  );
}

/** An entry of the SDK says what the code did, and what it got. */
function briefOf(entry: unknown): string | undefined {
  const { is, value, data, error } = Object.fromEntries(membersOf(entry));
  const got = error ?? value ?? data;
  return typeof is === "string" ? `${is}${got === undefined ? "" : ` → ${excerpt(got)}`}` : undefined;
}

/** The SDK keeps a short journal in `Data`. */
export function Journal({ state: { ID, Data, JournalLength, Version } }: { state: StateOut }) {
  const data: unknown = Data;
  const kept: unknown = isProcessData(data) && runOf(data)?.journal;
  const inData: unknown[] = Array.isArray(kept) ? kept : [];
  const length = JournalLength || inData.length;
  const [chosen, choose] = useState(Infinity);
  const from = Math.max(0, chosen < length ? chosen : length - entriesAtOnce);
  const load = async (get: Get) =>
    JournalLength
      ? get<JournalOut>(`${statePath(ID)}/journal`, { from, limit: entriesAtOnce })
      : { From: from, Entries: inData.slice(from, from + entriesAtOnce) };
  const live = useLive(load, pace.slow, Version, from);
  const { From = 0, Entries = [] } = live.data ?? {};
  if (length === 0) return null;
  return (
    <Section title="Journal" more={count(length, "entry", "entries")}>
      <Progress of={live} />
      <div class="tree">
        {Entries.map((one, n) => (
          <Branch key={From + n} name={`${From + n}`} value={one} brief={briefOf(one)} />
        ))}
      </div>
      {from > 0 && <Button text="Earlier" look="quiet" run={() => choose(from - entriesAtOnce)} />}
      {from + Entries.length < length && <Button text="Later" look="quiet" run={() => choose(from + Entries.length)} />}
    </Section>
  );
}
