/** Draws the rows of a timeline on one time axis. Each kind of time has its own shape and pattern. */
import { itemsText } from "../../runs/format/maps.ts";
import { kindText } from "../../runs/format/repairs/repair.ts";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { tokensText } from "../../runs/views/timeline-tokens.ts";
import { placeText } from "../../runs/views/waiting.ts";
import { extentOf, isOpen, lengthOf, slicesOf, type TimeSpent, type Use } from "../../runs/views/time-spent.ts";
import type { Row } from "../timeline/rows.ts";
import { placeOf, scaleOf, ticksOf, type Stretch } from "../timeline/scale.ts";
import { Icon } from "../parts/icon.tsx";
import { problemLabels } from "../parts/problems.ts";
import { timeSpan } from "../parts/time.tsx";
import { nameOf } from "./words.ts";

type RecordRow = Extract<Row, { is: "record" }>;
type Props = {
  rows: readonly Row[];
  /** This is undefined if some records have no times, because the sums would be wrong. */
  spent: TimeSpent | undefined;
  chosen: string | undefined;
  choose: (row: RecordRow) => void;
  fold: (child: string) => void;
};

const indentMax = 8;
const brief = new Intl.NumberFormat("en", { notation: "compact" });
const percent = (part: number) => `${(100 * part).toFixed(3)}%`;
const within = ({ left, width }: { left: number; width: number }) => ({ left: percent(left), width: percent(width) });

export function Waterfall({ rows, spent, chosen, choose, fold }: Props) {
  const slices = slicesOf(rows.flatMap(({ pieces }) => pieces));
  const scale = scaleOf(slices);
  const line = (row: Row) => (
    <li key={row.key} class={row.is} style={{ "--depth": Math.min(row.depth, indentMax) }}>
      {row.is === "record" ? (
        [
          <button class="choose" aria-pressed={row.key === chosen} onClick={() => choose(row)}>
            {[label(row), track(row, scale), length(row)]}
          </button>,
          foldButton(row, fold),
        ]
      ) : (
        <div>{[<small class="label">{row.text}</small>, row.is === "group" && [track(row, scale), length(row)]]}</div>
      )}
    </li>
  );
  const axis = (hasLabels: boolean) => (
    <div class="axis" aria-hidden>
      {scale.flatMap(marksOf).map(({ text, isShortened, ...place }) => (
        <div class={isShortened ? "shortened" : ""} style={within(place)}>
          {hasLabels && <span>{text}</span>}
        </div>
      ))}
    </div>
  );
  const total = (use: Use) => (
    <span>
      <i class={`piece ${use}`} /> {use} {spent && <b>{timeSpan(spent[use])}</b>}
    </span>
  );
  return (
    <div class="waterfall">
      <div class="scroller" ref={useFollowing()}>
        {scale.length > 0 && <Ruler>{axis(true)}</Ruler>}
        <div class="rows">
          {axis(false)}
          <ol>{rows.map(line)}</ol>
        </div>
      </div>
      {scale.length > 0 && (
        <small class="legend row">
          {[total("work"), total("queue"), total("wait")]}
          <span>
            <i class="piece failed" /> failed attempt
          </span>
          {scale.some(({ isShortened }) => isShortened) && (
            <span>
              <i class="shortened" /> time shortened
            </span>
          )}
        </small>
      )}
    </div>
  );
}

/** A label that does not fit its part of the axis is left out, because a cut number would be a wrong one. */
function Ruler({ children }: { children: ComponentChildren }) {
  const ref = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    function fit() {
      const labels = [...(ref.current?.querySelectorAll("span") ?? [])];
      for (const label of labels) label.hidden = false;
      const cut = labels.filter((one) => one.scrollWidth > one.clientWidth || one.scrollHeight > one.clientHeight);
      for (const label of cut) label.hidden = true;
    }
    fit();
    addEventListener("resize", fit);
    return () => removeEventListener("resize", fit);
  });
  return (
    <div class="ruler" ref={ref}>
      {children}
    </div>
  );
}

/** Keeps the chosen row in sight while the run continues, until the user scrolls or chooses another row. */
function useFollowing() {
  const ref = useRef<HTMLDivElement>(null);
  const lastTop = useRef(0);
  useLayoutEffect(() => {
    const box = ref.current;
    const row = ref.current?.querySelector('[aria-pressed="true"]');
    if (!box || !row || box.scrollTop !== lastTop.current || box.matches(":focus-within")) return;
    box.scrollTop += Math.max(0, row.getBoundingClientRect().bottom - box.getBoundingClientRect().bottom);
    lastTop.current = box.scrollTop;
  });
  return ref;
}

/** After a shortened time, the labels count from its end. */
function marksOf(stretch: Stretch, n: number): (Omit<Stretch, "from" | "to"> & { text: string })[] {
  const { left, width, isShortened } = stretch;
  if (isShortened) return [{ left, width, isShortened, text: timeSpan(lengthOf([stretch])) }];
  const textOf = (ms: number) => {
    if (n === 0) return ms === 0 ? "0" : timeSpan(ms);
    return ms === 0 ? "" : `+${timeSpan(ms)}`;
  };
  return ticksOf(stretch).map(({ ms, ...place }) => ({ ...place, isShortened, text: textOf(ms) }));
}

function label({ record }: RecordRow) {
  const { Status, Attempt = 1, Problem, Limit, Tokens } = record;
  const isMarked = Problem !== undefined && Problem !== "retrying";
  // A tick at the name of a signal would say that the signal has come.
  const isLate = record.Kind === "select" && record.Cases?.[record.Case ?? -1]?.Op === "time";
  const glyph = isLate ? "timers" : Status;
  return (
    <span class="label" title={nameOf(record)}>
      <Icon of={isMarked ? "problem" : glyph} spoken />
      <span class="name">{isLate ? "timer" : nameOf(record)}</span>
      {isMarked ? (
        <small class="bad">{problemLabels[Problem]}</small>
      ) : record.By ? (
        <small>by {record.By}</small>
      ) : Limit ? (
        <small title={Limit.Message}>{["limit", placeText(Limit)].filter(Boolean).join(", ")}</small>
      ) : Tokens && Attempt === 1 ? (
        <small title={tokensText(Tokens)}>{brief.format(Tokens.Input + Tokens.Output)} tokens</small>
      ) : (
        <small>{remarkOf(record)}</small>
      )}
    </span>
  );
}

function remarkOf({ Kind, Name, Status, Attempt = 1, Items, Child }: RecordRow["record"]): string | undefined {
  if (Items) return itemsText(Items);
  if (Attempt > 1) return `attempt ${Attempt}`;
  if (Status === "unread" || Status === "returned") return Status;
  // The key of a child tells it from other children with the same name. The start of a generated key is enough.
  const key = Child?.slice(Child.indexOf("/") + 1).replace(/([0-9a-f]{6})[0-9a-f]{26}/, "$1");
  return Name && Kind !== "step" ? [kindText({ Kind, Name }), key].join(" ").trim() : undefined;
}

function track({ pieces }: Row, scale: readonly Stretch[]) {
  const bars = pieces.map(({ kind, from, to, isOpen }) => {
    const left = placeOf(scale, from);
    const style = within({ left, width: placeOf(scale, to) - left });
    return (
      <i class={`piece ${kind} ${isOpen ? "open" : ""}`} style={style} title={`${kind}, ${timeSpan(to - from)}`} />
    );
  });
  return (
    <span class="track" aria-hidden>
      {bars}
    </span>
  );
}

function length(row: Row) {
  const extent = extentOf(row.pieces.filter(({ kind }) => kind !== "event"));
  return (
    <time class={row.is === "record" && isOpen(row.record) ? "open" : ""}>
      {extent && timeSpan(lengthOf([extent]))}
    </time>
  );
}

function foldButton({ fold: state, record: { Child } }: RecordRow, fold: Props["fold"]) {
  if (state === undefined || Child === undefined) return null;
  return (
    <button class="fold" aria-label={`Steps of ${Child}`} aria-expanded={state === "open"} onClick={() => fold(Child)}>
      <Icon of={state} />
    </button>
  );
}
