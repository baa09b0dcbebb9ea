/** The top of a run's page: what the run does now or why it has stopped, what helps, and with whom it waits. */
import type { ComponentChild } from "preact";
import { channelPath, statePath } from "../../protocol/paths.js";
import type { WaitersOut, WaitOut, WhyOut } from "../../protocol/inspection.js";
import { isInboxOf, ownerOf } from "../../protocol/names.js";
import type { LimitWaitOut, RecordOut, RunOut, RunProblemOut } from "../../protocol/runs.js";
import { titleOf, traceOfRun } from "../../protocol/trace.js";
import { pace, useLive } from "../data/live.js";
import { channelUrl, runsUrl, runUrl } from "../data/route.js";
import { hasEnded } from "../data/run.js";
import { mayWrite } from "../data/session.js";
import { chainOf, Diagram } from "../parts/diagram.js";
import { Channel, Party, Process, WaitLine } from "../parts/names.js";
import { Button, Link, Section } from "../parts/page.js";
import { problemWords } from "../parts/problems.js";
import { Age, Countdown, number, timeSpan } from "../parts/time.js";
import { aboutCircle, helpWith, waitLine } from "../views/why.js";
import { askToTell } from "./actions.js";
import { Blockers } from "./blockers.js";
import { Trace } from "./trace.js";
import { caseText, inboxesOf, nameOf } from "./words.js";

const thingsMax = 4;
const waitersMax = 8;

export function Situation({ run }: { run: RunOut }) {
  const { ID, Status, Problem, Limit, Now } = run;
  const isWaiting = Status === "waiting";
  const live = useLive((get) => get<WhyOut>(`${statePath(ID)}/why`), isWaiting ? pace.steady : pace.off, run.Version);
  const why = isWaiting ? live.data : undefined;
  const links = why?.Circle?.Links ?? why?.Links ?? [];
  const waits = why?.Waits.filter(({ Routine, Chan }) => !Limit && !Routine && Chan && !isInboxOf(ID, Chan)) ?? [];
  const shared = waits.filter(({ Chan }) => ownerOf(Chan ?? "") === undefined).slice(0, thingsMax);
  const tells = hasEnded(run) || !mayWrite(ID) ? [] : [...new Set(inboxesOf(ID, Now))];
  const helps = [
    ...tells
      .slice(0, thingsMax)
      .map((one) => <Button text={`Tell ${one}…`} look="main" run={() => askToTell(run, one)} />),
    ...waits.slice(0, thingsMax).map(helpWith),
    wayOut(run),
  ].filter(Boolean);
  return (
    <>
      <section aria-label="Situation" class={`box why ${Problem || why?.Circle || Status === "failed" ? "stuck" : ""}`}>
        <div class="row">
          <div class="grow">
            <p class="lead">
              {Problem?.Message ?? (why?.Circle ? aboutCircle(ID, why.Circle, "runs") : sentence(run))}
            </p>
            {Problem && hasEnded(run) && <p>{sentence(run)}</p>}
            <Trace lines={traceOfRun(run)} />
            {Problem && <p class="soft">{help(Problem)}</p>}
            {Limit && (Problem || why?.Circle || !isWaiting) && <p>{Limit.Message}</p>}
            {why && <Blockers why={why} />}
          </div>
          {helps}
        </div>
        {Limit && <Holders limit={Limit} />}
        {why && shared.map((wait) => [waitLine(why, wait), <Line id={ID} wait={wait} />])}
        {run.Codec && (
          <p class="soft">
            The codec {run.Codec} hides the values and steps of this run from the nodes. The command slct run show with
            --codec shows them.
          </p>
        )}
      </section>
      {links.some((link) => link.ID !== ID) && (
        <Section title="Who waits for whom">
          <Diagram chains={links.map(chainOf)} isRing={!!why?.Circle} />
        </Section>
      )}
    </>
  );
}

const help = ({ Code, NextAt }: RunProblemOut) => [
  NextAt && ["The next attempt is in ", <Countdown at={NextAt} />, ". "],
  problemWords[Code].help,
];

function wayOut({ Problem, Limit, Type, ForkOf }: RunOut) {
  if (Limit) return <Link text="See the limits" to="#/workers" look="button" />;
  if (Problem?.Code === "retrying")
    return <Link text={`Retrying runs of ${Type}`} to={runsUrl({ type: Type, status: "retrying" })} look="button" />;
  if (Problem?.Code === "no_worker" || Problem?.Code === "no_version")
    return <Link text="See the workers" to="#/workers" look="button" />;
  return ForkOf && <Link text={`Forked from ${ForkOf}`} to={runUrl(ForkOf)} look="button" />;
}

function sentence({
  ID,
  Status,
  Now,
  Limit,
  Worker,
  Error,
  PausedReason,
  CreatedAt,
  EndedAt,
  UpdatedAt,
}: RunOut): ComponentChild {
  const took = timeSpan((EndedAt ?? UpdatedAt) - CreatedAt);
  const because = (reason: string | undefined) => (reason ? `: ${reason}` : ".");
  switch (Status) {
    case "pending":
      return "Waits for a worker.";
    case "running": {
      const steps = Now.filter((one) => one.Status === "running" && one.Kind === "step").map(nameOf);
      return `Runs${steps[0] ? ` the ${steps[1] ? "steps" : "step"} ${steps.slice(0, thingsMax).join(", ")}` : ""} on ${Worker ?? "a worker"}.`;
    }
    case "waiting":
      return Limit?.Message ?? waitsFor(ID, Now);
    case "paused":
      return `Was paused${because(PausedReason)}`;
    case "completed":
      return `Completed in ${took}.`;
    case "failed":
      return `Failed after ${took}${because(Error && titleOf(Error))}`;
    case "cancelled":
    case "terminated":
      return `Was ${Status} after ${took}${because(Error?.Message === Status ? undefined : Error?.Message)}`;
  }
}

function waitsFor(id: string, open: readonly RecordOut[]): ComponentChild {
  const waits = open.filter(({ Status, Kind }) => Status === "waiting" && Kind !== "loop");
  if (waits.length === 0) return "Waits for a message.";
  const things = waits.slice(0, thingsMax).map((wait, n) => {
    const { Cases = [], DueAt } = wait;
    const others = Cases.filter(({ Op }) => Op !== "time").map((one) => caseText(id, one));
    const timer = DueAt
      ? [others[0] && ", or ", "its timer in ", <Countdown at={DueAt} />]
      : !others[0] && nameOf(wait);
    return [n > 0 && "; and for ", others.slice(0, thingsMax).join(" or "), timer];
  });
  return ["Waits for ", things, waits.length > thingsMax && ` and ${number(waits.length - thingsMax)} more`, "."];
}

function Holders({ limit: { Holders: runs = [], InUse } }: { limit: LimitWaitOut }) {
  if (!runs[0]) return null;
  return (
    <WaitLine
      parts={[InUse === runs.length ? "held by" : "holders include", runs.map(({ ID }) => <Process id={ID} />)]}
    />
  );
}

/** The queue at a channel that the run shares with others. */
function Line({ id, wait: { Chan, Op, Place, Of = 1 } }: { id: string; wait: WaitOut }) {
  const chan = Chan ?? "";
  const path = `${channelPath(chan)}/waiters`;
  const { data } = useLive((get) => get<WaitersOut>(path, { limit: waitersMax }), pace.steady, path, Place, Of);
  const waiters = data?.Waiters.filter((one) => one.Op === Op) ?? [];
  if (Of === 1) return <p class="soft">Nobody else waits at {chan}.</p>;
  return (
    <div class="line">
      <p>
        {Place ? `This run is number ${number(Place)} of ${number(Of)}` : `This run is one of ${number(Of)}`} in line at{" "}
        <Channel name={chan} />:
      </p>
      <ol class="row boxed">
        {waiters.map(({ Who, Since }, n) => (
          <li aria-current={Who.ID === id}>
            <Party who={Who} />
            <small>{[`${n + 1}. for `, <Age at={Since} />]}</small>
          </li>
        ))}
        {Of > waiters.length && waiters[0] && (
          <li>
            <Link text={`and ${number(Of - waiters.length)} more`} to={channelUrl(chan)} />
          </li>
        )}
      </ol>
    </div>
  );
}
