/** The timeline of a run: one page as a waterfall, next to it the chosen record, and below it the values of the run. */
import { useRef } from "preact/hooks";
import { tokensOf, tokensText } from "../../runs/views/timeline-tokens.js";
import type { RunOut, TimelineOut } from "../../protocol/runs.js";
import { extentOf, isOpen, timeSpent, withAwaited, type Span, type TimeSpent } from "../../runs/views/time-spent.js";
import type { SlctError } from "../../sdk/client.js";
import { route, setQuery } from "../data/route.js";
import { theEnd, type Followed, type TimelinePosition } from "../data/run.js";
import { Values } from "../parts/code.js";
import { Button, Section } from "../parts/page.js";
import { Table, type Columns } from "../parts/table.js";
import { now, number, timeSpan } from "../parts/time.js";
import { rowsOf, type Part, type Row } from "../timeline/rows.js";
import { Detail } from "./detail.js";
import { Waterfall } from "./waterfall.js";

type Props = Followed & { go: (place: TimelinePosition) => void; fold: (child: string) => void };

const gaps = {
  times: "The journal of this run lacks some times.",
  steps: 'The steps were not kept, as with the option keep: "result".',
};

function partOf(ID: string, timeline: TimelineOut | SlctError, run: RunOut): Part {
  if (!("Records" in timeline)) return { ID, Records: [], note: `The steps cannot be read: ${timeline.message}` };
  const { Records, Missing = [], Cursor } = timeline;
  const isChild = ID !== run.ID;
  const more = isChild && Cursor ? ["Earlier records are on the page of this run."] : [];
  const note = [...Missing.map((what) => gaps[what]), ...more].join(" ");
  return { ID, Records, note, run: isChild ? undefined : run };
}

function spentIn(parts: ReadonlyMap<string, Part>, id: string, span: Span | undefined): TimeSpent | undefined {
  const root = parts.get(id);
  return root && span && timeSpent(withAwaited(root, parts).runs, span);
}

export function Timeline({ run, place, timelines, go, fold }: Props) {
  const { op, of } = route.use().query;
  const panel = useRef<HTMLDivElement>(null);
  const parts = new Map([...timelines].map(([id, one]) => [id, partOf(id, one, run)]));
  const nowMs = Math.max(now.use(), run.UpdatedAt);
  const rows = rowsOf(run.ID, parts, nowMs);
  const records = rows.filter((row) => row.is === "record");
  const own = records.filter((row) => row.run === run.ID);
  const chosen =
    records.find((row) => row.run === (of || run.ID) && row.record.Op === op) ??
    own.find(({ record }) => record.Problem ?? record.Op === run.Problem?.Op) ??
    own.find(({ record }) => isOpen(record) && record.Kind !== "loop") ??
    own.findLast(({ record }) => run.Status === "failed" && record.Status === "failed" && record.Kind !== "end") ??
    own.at(place.order === "newest" ? -1 : 0);
  function choose(row: Extract<Row, { is: "record" }>) {
    setQuery({ op: row.record.Op, of: row.run === run.ID ? "" : row.run });
    // On a narrow screen the panel is below the rows.
    requestAnimationFrame(() => panel.current?.scrollIntoView({ block: "nearest" }));
  }
  if (rows.length === 0) return null;
  const timeline = timelines.get(run.ID);
  const { Cursor = null, Totals = [], Missing } = timeline && "Records" in timeline ? timeline : {};
  const isWhole = Cursor === null && place.cursors.length === 0;
  const tokens = isWhole && timeline && "Records" in timeline && tokensOf(timeline);
  const span = isWhole
    ? { from: run.CreatedAt, to: run.EndedAt ?? nowMs }
    : extentOf(rows.flatMap((row) => (row.run === run.ID ? row.pieces : [])));
  const spent = Missing || run.Codec ? undefined : spentIn(parts, run.ID, span);
  return (
    <div class="columns timeline">
      <Section title="Timeline" more={pager(place, Cursor, go)}>
        <Waterfall
          key={JSON.stringify(place)}
          rows={rows}
          chosen={chosen?.key}
          choose={choose}
          fold={fold}
          spent={spent}
        />
      </Section>
      {chosen && (
        <div class="panel" ref={panel}>
          <Section title="Details">
            <Detail
              key={chosen.key}
              run={run}
              of={chosen.run}
              place={chosen.run === run.ID ? place : theEnd}
              record={chosen.record}
            />
          </Section>
        </div>
      )}
      <div class="stack">
        <div class="values">
          <Values of={valuesOf(run)} />
        </div>
        {tokens && <p>Tokens of all model calls: {tokensText(tokens)}.</p>}
        {Totals.length > 0 && (
          <Section title="Steps of all finished iterations">
            <Table columns={totalColumns} items={Totals} />
          </Section>
        )}
      </div>
    </div>
  );
}

/** A cursor leads only away from the end at which the reading began. The way back is the list of cursors. */
function pager({ order, cursors }: TimelinePosition, next: string | null, go: Props["go"]) {
  const onward = next === null ? undefined : { order, cursors: [...cursors, next] };
  const back = cursors.length === 0 ? undefined : { order, cursors: cursors.slice(0, -1) };
  const [earlier, later] = order === "newest" ? [onward, back] : [back, onward];
  const start: TimelinePosition = { order: "oldest", cursors: [] };
  const places = { Beginning: earlier && start, Earlier: earlier, Later: later, End: later && theEnd };
  return Object.entries(places).map(
    ([text, to]) => to && <Button key={text} text={text} look="quiet" run={() => go(to)} />,
  );
}

const totalColumns: Columns<NonNullable<TimelineOut["Totals"]>[number]> = {
  Step: ({ Name }) => Name,
  Times: ({ Count }) => number(Count),
  Mean: ({ Count, Ms }) => timeSpan(Ms / Count),
  Total: ({ Ms }) => timeSpan(Ms),
};

function valuesOf({ Input, Output, Vars, Loops = {}, Streams, Unread }: Followed["run"]) {
  const states = Object.entries(Loops).map(([op, state]) => [`State of loop ${op}`, state] as const);
  return { Input, Output, Variables: Vars, ...Object.fromEntries(states), "Values in streams": Streams, Unread };
}
