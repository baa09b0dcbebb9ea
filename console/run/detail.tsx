/** All that is known of one record of a timeline. */
import { itemsText } from "../../runs/format/maps.ts";
import { kindText } from "../../runs/format/repairs/repair.ts";
import { useState } from "preact/hooks";
import { statePath } from "../../protocol/http/paths.ts";
import { tokensText } from "../../runs/views/timeline-tokens.ts";
import type { HistoryOut } from "../../protocol/http/inspection.ts";
import type { AttemptOut, ErrorOut, RecordOut, RunOut } from "../../protocol/http/runs.ts";
import { isOpen } from "../../runs/views/time-spent.ts";
import { titleOf } from "../../runs/format/values/trace.ts";
import { readableJson } from "../../runs/views/value-text.ts";
import { caseText } from "../../runs/views/waiting.ts";
import { excerpt } from "../data/json.ts";
import { pace, useLive } from "../data/live.ts";
import { setQuery, stepUrl } from "../data/route.ts";
import { readWhole, type TimelinePosition } from "../data/run.ts";
import { Tree } from "../parts/code.tsx";
import { showError } from "../parts/dialog.tsx";
import { Icon } from "../parts/icon.tsx";
import { Party, StateLink } from "../parts/names.tsx";
import { Button, Facts, Link } from "../parts/page.tsx";
import { problemLabels } from "../parts/problems.ts";
import { Countdown, Lasted, Moment, moment, number, timeSpan } from "../parts/time.tsx";
import { mayFork } from "./actions.tsx";
import { askToFork, repairButtons } from "./repairs.tsx";
import { Trace } from "./trace.tsx";
import { nameOf } from "./words.ts";

/** `of` is the run that has the record: `run` itself, or an unfolded child. */
type Props = { run: RunOut; of: string; place: TimelinePosition; record: RecordOut };

const historyMax = 100;
const errorDetailsMax = 500;
const unreadSignalText = "The signal has arrived. The code has not read it.";
const unreadTexts: Partial<Record<RecordOut["Kind"], string>> = {
  select: "The value has left its channel. The code has not dealt with it.",
  cancel: "No worker has told the code yet.",
};

export function Detail({ run, of, place, record }: Props) {
  const { Op, Kind, Status, Problem, Cases = [], Attempts = [], Error, Past, Limit } = record;
  // The list has only the beginning of each error. While the step is retrying, the record has the whole of the last.
  const attempts = Attempts.map((one) =>
    Error && Status === "retrying" && one === Attempts.at(-1) ? { ...one, Error } : one,
  );
  const isPlace = of === run.ID && !Past && /^\d/.test(Op);
  const { hasItems } = place;
  const toggleItems = () => setQuery({ items: hasItems ? undefined : "true", cursor: undefined, order: undefined });
  const buttons = [
    ...repairButtons(run, of, record),
    isPlace && mayFork(run) && <Button text="Fork from here…" run={() => askToFork(run, record)} />,
    Kind === "map" && <Button text={hasItems ? "Hide its items" : "Show its items"} run={toggleItems} />,
    of !== run.ID && <Link text={`Open ${of}`} to={stepUrl(of, Op)} look="button" />,
  ].filter(Boolean);
  return (
    <div class="detail">
      <h3>
        <Icon of={Status} /> {nameOf(record)}{" "}
        <small>{/^\d/.test(Op) ? `${kindText(record)} ${Op}, ${Status}` : Status}</small>
      </h3>
      {Problem && Problem !== "retrying" && <p class="bad">{problemLabels[Problem]}: the run stops here.</p>}
      {Limit && <p>{Limit.Message}</p>}
      {Status === "unread" && <p>{unreadTexts[Kind] ?? unreadSignalText}</p>}
      {Status === "refused" && record.Output === undefined && (
        <p class="soft">The run does not keep a value that it has refused.</p>
      )}
      {Status === "returned" && (
        <p>The run was stopped before its code got the value, so that has returned to its channel.</p>
      )}
      {Past && <p class="soft">Its iteration has ended. A loop keeps no values of such iterations.</p>}
      <Times of={of} record={record} />
      {Cases.length > 1 && !Limit && <Choice of={of} record={record} />}
      {Error && !(Status === "retrying" && Attempts[0]) && [<h4>Error</h4>, <Failure error={Error} />]}
      {Attempts[0] && [<h4>Failed attempts</h4>, <ol>{attempts.map(attempt)}</ol>]}
      <Output key={`${Status} ${record.Cut}`} of={of} place={place} record={record} />
      {buttons[0] && <div class="row">{buttons}</div>}
    </div>
  );
}

function Times({ of, record }: Pick<Props, "of" | "record">) {
  const { Kind, StartedAt, EndedAt, QueuedMs, Attempt = 1, Worker, DueAt, Child, From, SentAt, Iteration } = record;
  const sender = useSender(of, record);
  const lasts = StartedAt !== undefined && (isOpen(record) || (EndedAt ?? 0) > StartedAt);
  const facts = {
    [lasts ? "Started" : "At"]: StartedAt && <Moment at={StartedAt} />,
    [durationTitle(record)]: lasts && <Lasted from={StartedAt} to={EndedAt} />,
    Ended: StartedAt === undefined && EndedAt && <Moment at={EndedAt} />,
    Queued: !!QueuedMs && `${timeSpan(QueuedMs)} for a worker`,
    Attempt: Attempt > 1 && Attempt,
    [Kind === "step" ? "Next" : "Timer"]: isOpen(record) && DueAt && (
      <span>
        in <Countdown at={DueAt} />
      </span>
    ),
    Tokens: record.Tokens && tokensText(record.Tokens),
    By: record.By,
    Reason: record.Reason,
    Version: record.CodeVersion,
    Iteration,
    Items: record.Items && itemsText(record.Items),
    Worker,
    Run: Child && <StateLink id={Child} />,
    From: From === undefined ? sender && <Party who={sender} /> : record.By === undefined && senderLink(From),
    Sent: SentAt && <Moment at={SentAt} />,
  };
  return <Facts of={facts} />;
}

function durationTitle(record: RecordOut): string {
  const { Kind } = record;
  if (Kind !== "step" && Kind !== "loop" && Kind !== "map") return "Waited";
  return isOpen(record) ? "So far" : "Took";
}

/** The ID of a run has a slash. A name that a node has verified stands in the row "By" instead. */
function senderLink(from: string) {
  return from.includes("/") ? <StateLink id={from} /> : `${from} (not verified)`;
}

/** The value of a client has no sender. The history of the state knows it for the last changes. */
function useSender(id: string, { Kind, Op, From, EndedAt, Case = 0, Cases = [] }: RecordOut) {
  const hasReceived = Kind === "select" && From === undefined && EndedAt !== undefined && Cases[Case]?.Op === "recv";
  const path = `${statePath(id)}/history`;
  const { data } = useLive((get) => get<HistoryOut>(path, { limit: historyMax }), hasReceived ? pace.slow : pace.off);
  return data?.Changes.find(({ Select, At, Chan }) => (Select === Op || At === EndedAt) && Chan === Cases[Case]?.Chan)
    ?.Other;
}

function Choice({ of, record: { Cases = [], Case, EndedAt, DueAt } }: Pick<Props, "of" | "record">) {
  const hasOneTimer = Cases.filter(({ Op }) => Op === "time").length === 1;
  const lines = Cases.map((one, n) => {
    const won = one.Op === "default" ? "won: no other case was ready" : `won${EndedAt ? ` at ${moment(EndedAt)}` : ""}`;
    const rest = one.Op === "time" && DueAt && EndedAt && DueAt > EndedAt ? timeSpan(DueAt - EndedAt) : undefined;
    const lost = rest ? `lost with ${hasOneTimer ? "" : "at least "}${rest} left` : "lost";
    const outcome = n === Case ? won : lost;
    return (
      <li class={`row spread ${n === Case ? "won" : ""}`}>
        {caseText(of, one)} <small>{Case === undefined ? "open" : outcome}</small>
      </li>
    );
  });
  return [<h4>Cases</h4>, <ol class="cases">{lines}</ol>];
}

function attempt({ Attempt, StartedAt, EndedAt, Worker, Error }: AttemptOut, n: number, all: readonly AttemptOut[]) {
  const skipped = Attempt - (all[n - 1]?.Attempt ?? Attempt - 1) - 1;
  const facts = [StartedAt && moment(StartedAt), StartedAt && EndedAt && timeSpan(EndedAt - StartedAt), Worker];
  return (
    <li>
      {skipped > 0 && <p class="soft">{number(skipped)} more are not kept.</p>}
      <div class="row spread">
        <b>Attempt {Attempt}</b> <small>{facts.filter(Boolean).join(" · ")}</small>
      </div>
      <Failure error={Error} />
    </li>
  );
}

function Failure({ error }: { error: ErrorOut }) {
  const { Code, Class, Details, Frames = [], Cause } = error;
  return (
    <div class="failure">
      <code>{titleOf(error)}</code> {Code && Code !== Class && <small>code {Code}</small>}
      <Trace lines={Frames.map((frame) => `at ${frame}`)} />
      {Details !== undefined && <p class="soft">{excerpt(Details, errorDetailsMax)}</p>}
      {Cause && [<small> caused by</small>, <Failure error={Cause} />]}
    </div>
  );
}

function Output({ of, place, record }: Omit<Props, "run">) {
  const [whole, setWhole] = useState<RecordOut>();
  const { Kind, Status, Output, Cut } = whole ?? record;
  if (Output === undefined) return null;
  const title =
    Kind === "start"
      ? "Input"
      : Kind !== "step" && Kind !== "end"
        ? "Value"
        : Status === "completed"
          ? "Output"
          : "Last heartbeat";
  const readAll = () => readWhole(of, place, record.Op).then(setWhole, showError);
  return (
    <>
      <h4>{title}</h4>
      <div class="tree">
        {Cut && typeof Output === "string" ? `${readableJson(Output, Cut)}…` : <Tree value={Output} />}
      </div>
      {Cut && <Button text={`Show all ${number(Cut)} characters`} run={readAll} />}
    </>
  );
}
