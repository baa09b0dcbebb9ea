/** The timeline of a run: one page as a waterfall, next to it the chosen record, and below it the values of the run. */
import { useEffect, useRef, useState } from "preact/hooks";
import { tokensOf, tokensText } from "../../runs/views/timeline-tokens.ts";
import type { RecordOut, RunOut, TimelineOut } from "../../protocol/http/runs.ts";
import { extentOf, isOpen, timeSpent, withAwaited, type Span, type TimeSpent } from "../../runs/views/time-spent.ts";
import type { SlctError } from "../../sdk/client.ts";
import { stepUrl } from "../data/route.ts";
import { endOf, pageWith, type Followed, type TimelinePosition } from "../data/run.ts";
import { Values } from "../parts/code.tsx";
import { Button, Link, Section } from "../parts/page.tsx";
import { Table, type Columns } from "../parts/table.tsx";
import { now, number, timeSpan } from "../parts/time.tsx";
import { rowsOf, type Part, type Row } from "../timeline/rows.ts";
import { choose, fold, go, type Address } from "./address.ts";
import { Detail } from "./detail.tsx";
import { Waterfall } from "./waterfall.tsx";

type RecordRow = Extract<Row, { is: "record" }>;

/** The row of a map hides its items. An item that has been open for this long gets a row, so that it can be settled. */
const slowItems = { afterMs: 1000, rowsMax: 20 };

const gaps = {
  times: "The journal of this run lacks some times.",
  steps: 'The steps were not kept, as with the option keep: "result".',
};

function partOf(ID: string, timeline: TimelineOut | SlctError, run: RunOut, nowMs: number): Part {
  if (!("Records" in timeline)) return { ID, Records: [], note: `The steps cannot be read: ${timeline.message}` };
  const { Records, Missing = [], Cursor } = timeline;
  const isChild = ID !== run.ID;
  const more = isChild && Cursor ? ["Earlier records are on the page of this run."] : [];
  const note = [...Missing.map((what) => gaps[what]), ...more].join(" ");
  return isChild
    ? { ID, Records, note }
    : { ID, Records: [...Records, ...slowItemsOf(run, Records, nowMs)], note, run };
}

function spentIn(parts: ReadonlyMap<string, Part>, id: string, span: Span | undefined): TimeSpent | undefined {
  const root = parts.get(id);
  return root && span && timeSpent(withAwaited(root, parts).runs, span);
}

function slowItemsOf({ Now }: RunOut, shown: readonly RecordOut[], nowMs: number): RecordOut[] {
  const ops = new Set(shown.map(({ Op }) => Op));
  const maps = shown.filter(({ Kind }) => Kind === "map");
  const isSlow = ({ Op, StartedAt = 0 }: RecordOut) =>
    !ops.has(Op) && nowMs - StartedAt >= slowItems.afterMs && maps.some((map) => Op.startsWith(`${map.Op}.`));
  const oldestFirst = Now.filter(isSlow).toSorted((a, b) => (a.StartedAt ?? 0) - (b.StartedAt ?? 0));
  return oldestFirst.slice(0, slowItems.rowsMax);
}

/** An address that names a record never gets another one, because the buttons of the details change that record. */
function chosenIn(rows: readonly Row[], run: RunOut, { op, of = run.ID, place }: Address): RecordRow | undefined {
  const records = rows.filter((row): row is RecordRow => row.is === "record" && row.run === of);
  if (op !== undefined) return records.find(({ record }) => record.Op === op);
  return (
    records.find(({ record }) => record.Problem ?? record.Op === run.Problem?.Op) ??
    records.find(({ record }) => isOpen(record) && record.Kind !== "loop") ??
    records.findLast(({ record }) => run.Status === "failed" && record.Status === "failed" && record.Kind !== "end") ??
    records.at(place.order === "newest" ? -1 : 0)
  );
}

/** Turns to the page with the record of the address. A run that grows moves its records to earlier pages. */
function Elsewhere({ id, op, of, place }: { id: string; op: string } & Pick<Address, "of" | "place">) {
  const [text, setText] = useState(of ? `The record ${op} of ${of} is not on this page.` : "Looking for the record…");
  useEffect(() => {
    if (of) return undefined;
    const ended = new AbortController();
    function turn(found: TimelinePosition | undefined) {
      if (ended.signal.aborted) return;
      if (found) go(found, op);
      else setText(`The record ${op} was not found. A repair or the end of an iteration may have removed it.`);
    }
    pageWith(id, op, place, ended.signal).then(turn, ({ message }: Error) => setText(message));
    return () => ended.abort();
  }, []);
  return (
    <p class="nothing">
      {text}
      {of && <Link text={`Open it in ${of}`} to={stepUrl(of, op)} look="button" />}
    </p>
  );
}

function Panel({
  run,
  place,
  address,
  chosen,
}: Pick<Followed, "run" | "place"> & { address: Address; chosen: RecordRow | undefined }) {
  const { op, of } = address;
  if (chosen === undefined)
    return op && <Elsewhere key={JSON.stringify([address, place])} id={run.ID} op={op} of={of} place={place} />;
  const page = chosen.run === run.ID ? place : endOf(place);
  return <Detail key={chosen.key} run={run} of={chosen.run} place={page} record={chosen.record} />;
}

export function Timeline({ run, place, timelines, address }: Followed & { address: Address }) {
  const panel = useRef<HTMLDivElement>(null);
  const nowMs = Math.max(now.use(), run.UpdatedAt);
  const parts = new Map([...timelines].map(([id, one]) => [id, partOf(id, one, run, nowMs)]));
  const rows = rowsOf(run.ID, parts, nowMs);
  const chosen = chosenIn(rows, run, address);
  function chooseRow(row: RecordRow) {
    choose(row.record.Op, row.run === run.ID ? undefined : row.run);
    // On a narrow screen the panel is below the rows.
    requestAnimationFrame(() => panel.current?.scrollIntoView({ block: "nearest" }));
  }
  if (rows.length === 0) return null;
  const timeline = timelines.get(run.ID);
  const { Cursor = null, Totals = [], Missing } = timeline && "Records" in timeline ? timeline : {};
  const isWhole = Cursor === null && place.cursor === undefined;
  const tokens = isWhole && timeline && "Records" in timeline && tokensOf(timeline);
  const span = isWhole
    ? { from: run.CreatedAt, to: run.EndedAt ?? nowMs }
    : extentOf(rows.flatMap((row) => (row.run === run.ID ? row.pieces : [])));
  const spent = Missing || run.Codec ? undefined : spentIn(parts, run.ID, span);
  return (
    <div class="columns timeline">
      <Section title="Timeline" more={pager(place, Cursor)}>
        <Waterfall
          key={JSON.stringify(place)}
          rows={rows}
          chosen={chosen?.key}
          choose={chooseRow}
          fold={(child) => fold(address, child)}
          spent={spent}
        />
      </Section>
      {(chosen ?? address.op) && (
        <div class="panel" ref={panel}>
          <Section title="Details">
            <Panel run={run} place={place} address={address} chosen={chosen} />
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

/** The way back reads from the same cursor in the other direction. */
function pager(place: TimelinePosition, next: string | null) {
  const { order, cursor } = place;
  const onward = next === null ? undefined : { ...place, cursor: next };
  const back =
    cursor === undefined ? undefined : ({ ...place, order: order === "newest" ? "oldest" : "newest" } as const);
  const [earlier, later] = order === "newest" ? [onward, back] : [back, onward];
  const start = { ...endOf(place), order: "oldest" } as const;
  const places = { Beginning: earlier && start, Earlier: earlier, Later: later, End: later && endOf(place) };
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
