/** The history of a state: its last changes. */
import { statePath } from "../../protocol/http/paths.ts";
import type { StateOut } from "../../protocol/http/responses.ts";
import type { ChangeKind, ChangeOut, HistoryOut } from "../../protocol/http/inspection.ts";
import { pace, useLive } from "../data/live.ts";
import { route, setQuery } from "../data/route.ts";
import { Icon, type Glyph } from "../parts/icon.tsx";
import { Channel, Party } from "../parts/names.tsx";
import { Button, Progress, Section } from "../parts/page.tsx";
import { count, inFull, moment, number } from "../parts/time.tsx";

const changesAtFirst = 10;
const changesMax = 100;
const words: Record<ChangeKind, [Glyph, verb: string, beforeOther?: string]> = {
  created: ["plus", "Created", " by "],
  spawned: ["plus", "Started"],
  sent: ["right", "Sent to", ", taken by "],
  received: ["left", "Received on", " from "],
  closed: ["left", "Woken by the close of", " by "],
  time: ["timers", "Woken by the timer of select"],
  default: ["right", "Took the default of select"],
  handed_out: ["out", "Delivered to"],
  put_back: ["back", "Committed"],
  changed: ["back", "Stored"],
  released: ["back", "Released unchanged"],
  error: ["failed", "Attempt failed:"],
  paused: ["paused", "Paused:"],
  resumed: ["running", "Resumed"],
  done: ["done", "Done"],
  failed: ["failed", "Failed"],
  taken: ["right", "Got the places of select"],
  dropped: ["full", "Dropped at a full limit in select"],
  replaced: ["cancelled", "Replaced by a newer take in select"],
  returned: ["back", "Returned a value to", ", sent by "],
  listed: ["failed", "Left unread a value of", ", sent by "],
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
  const limit = route.use().query["history"] === "all" ? changesMax : changesAtFirst;
  const live = useLive((get) => get<HistoryOut>(`${statePath(ID)}/history`, { limit }), pace.slow, Version, limit);
  return (
    <Section title="History" more={live.data && `${count(live.data.Total, "change")}, latest first`}>
      <Progress of={live} />
      <ol class="history">{live.data?.Changes.map(change)}</ol>
      {live.data?.Cursor && (
        <Button text="Show earlier changes" look="quiet" run={() => setQuery({ history: "all" })} />
      )}
    </Section>
  );
}
