/** The schedules of all namespaces, and what waits because of each. */
import { namespaceOf, splitId } from "../../protocol/frozen/names.ts";
import { prefixOf, scheduleName } from "../../protocol/names.ts";
import { pageMax, runPath, statePath } from "../../protocol/http/paths.ts";
import type { StateOut } from "../../protocol/http/responses.ts";
import type { RunOut, RunSummaryOut } from "../../protocol/http/runs.ts";
import { queuedName } from "../../runs/format/internal.ts";
import { isTimeOfKey } from "../../runs/format/schedule-keys.ts";
import { scheduleIn, scheduleTexts } from "../../runs/views/schedules.ts";
import type { ScheduleView } from "../../sdk/schedules.ts";
import { pace, readList, startAt, useLive, type Get } from "../data/live.ts";
import { moreText, readSpaces } from "../data/namespaces.ts";
import { runsUrl, runUrl, scheduleUrl } from "../data/route.ts";
import { mayWrite } from "../data/session.ts";
import { StateLink } from "../parts/names.tsx";
import { Button, Facts, Head, Link, Progress, Section } from "../parts/page.tsx";
import { changeSchedule } from "../parts/schedule-actions.tsx";
import { RunStatus } from "../parts/status.tsx";
import { Table, type Columns } from "../parts/table.tsx";
import { Age, count, Countdown, moment, now, number } from "../parts/time.tsx";

/** `id` is that of its state, and `space` its namespace with the colon. */
type Schedule = ScheduleView & { readonly id: string; readonly space: string };

const prefix = prefixOf(scheduleName);
/** A worker needs a moment to start the run, and the page to learn of it. */
const lateMs = 10_000;

function scheduleOf(state: StateOut): Schedule | undefined {
  const view = scheduleIn<ScheduleView>(state);
  return view && { ...view, id: state.ID, space: namespaceOf(state.ID) };
}

async function readAll(get: Get) {
  const { spaces, areAll } = await readSpaces(get, prefix);
  const from = spaces.flatMap((space) => startAt(space + prefix));
  const { items, rest } = await readList<StateOut>(get, { path: "/state", member: "States", from, limit: pageMax }, 1);
  const all = items.flatMap((state) => scheduleOf(state) ?? []);
  return { all, areAll: areAll && rest.length === 0, mayRead: spaces.length > 0 };
}

function Next({ of: { paused, next = "" } }: { of: Schedule }) {
  const at = Date.parse(next);
  const isLate = now.use() - at > lateMs;
  if (paused || !at) return paused ? "paused" : "never";
  return isLate ? (
    <span class="bad">
      overdue for <Age at={at} />
    </span>
  ) : (
    <>
      in <Countdown at={at} />
    </>
  );
}

function Buttons({ of: { id, paused, overlap } }: { of: Schedule }) {
  const button = (text: string, verb: "trigger" | "pause" | "resume") => (
    <Button key={verb} text={text} run={() => changeSchedule(id, verb, overlap)} />
  );
  const all = [button("Run now", "trigger"), paused ? button("Resume", "resume") : button("Pause", "pause")];
  return mayWrite(id) ? <span class="row">{all}</span> : null;
}

const lastRun = ({ space, last }: Schedule) => typeof last === "string" && <StateLink id={space + splitId(last).id} />;
const leftOut = (total: number | undefined, last = "") =>
  total && `${number(total)}, last at ${moment(Date.parse(last))}`;

const columns: Columns<Schedule> = {
  Schedule: ({ space, name }) => <Link text={space + name} to={scheduleUrl(space + name)} look="name" />,
  Starts: (one) => [
    `${one.process}, ${scheduleTexts.when(one)}`,
    one.skippedRuns && <span class="flag">{number(one.skippedRuns)} skipped</span>,
    one.missedRuns && <span class="flag">{number(one.missedRuns)} missed</span>,
  ],
  Next: (one) => <Next of={one} />,
  Actions: (one) => <Buttons key={one.id} of={one} />,
};

export function Schedules() {
  const live = useLive(readAll, pace.steady);
  const { all, areAll = true, mayRead } = live.data ?? {};
  const empty = mayRead ? "No schedule is set." : `You may not read schedules. That needs the right read ${prefix}.`;
  return (
    <>
      <Head
        title={all && mayRead ? count(all.length, "schedule") : "Schedules"}
        text="Programs set schedules, and a worker starts their runs."
      />
      <Progress of={live} />
      <div class="cards">
        <Section title="Schedules">
          <Table columns={columns} items={all} empty={empty} />
        </Section>
      </div>
      {!areAll && <p class="soft">{moreText}</p>}
    </>
  );
}

/** The name of another schedule can begin with this one, so the rest of each key must be a time. */
async function readOpen(get: Get, { space, name }: Schedule, type: string) {
  const begin = `${space}${type}/${name}-`;
  const source = { path: "/run", member: "Runs", query: { status: "open", order: "id" }, from: startAt(begin) };
  const { items } = await readList<RunSummaryOut>(get, source, 1);
  return items.filter(({ ID }) => isTimeOfKey(ID.slice(begin.length)));
}

async function readOne(get: Get, id: string) {
  const schedule = scheduleOf(await get<StateOut>(statePath(id), { journal: false }));
  if (schedule === undefined) return {};
  const [run, open, queued] = await Promise.all([
    get<RunOut>(runPath(id), { values: "none" }).catch(() => undefined),
    readOpen(get, schedule, schedule.process),
    readOpen(get, schedule, queuedName),
  ]);
  return { schedule, problem: run?.Problem, open, queued };
}

const runColumns: Columns<RunSummaryOut> = {
  Run: ({ ID }) => <StateLink id={ID} />,
  Status: (run) => [<RunStatus run={run} />, run.Problem && <small> {run.Problem.Message}</small>],
  Since: ({ UpdatedAt }) => <Age at={UpdatedAt} />,
};

/** @param name with its namespace */
export function ScheduleDetail({ name }: { name: string }) {
  const id = namespaceOf(name) + prefix + splitId(name).id;
  const live = useLive((get) => readOne(get, id), pace.quick);
  const { schedule, problem, open, queued } = live.data ?? {};
  const toAll = <Link text="All schedules" to="#/schedules" />;
  if (live.error?.code === "not_found" || (live.data && !schedule))
    return <Head title={`There is no schedule ${name}`} text={toAll} />;
  return (
    <>
      <Head title={`Schedule ${name}`} text={toAll}>
        {schedule && <Buttons of={schedule} />}
      </Head>
      <Progress of={live} />
      {problem && (
        <p class="banner">
          {problem.Message} <Link text="See why" to={runUrl(id)} />
        </p>
      )}
      {schedule && (
        <div class="stack cards">
          <Section title="Now">
            <Facts of={factsOf(schedule)} />
          </Section>
          <Section title="Who waits" more="runs that start when the earlier ones have ended">
            <Table columns={runColumns} items={queued} empty="No run is queued." />
          </Section>
          <Section
            title="Open runs"
            more={
              <Link text="All its runs" to={runsUrl({ q: `${schedule.space}${schedule.process}/${schedule.name}-` })} />
            }
          >
            <Table columns={runColumns} items={open} empty="No run is open." />
          </Section>
        </div>
      )}
    </>
  );
}

function factsOf(one: Schedule) {
  return {
    Workflow: `${one.process}`,
    When: scheduleTexts.when(one),
    Options: scheduleTexts.options(one),
    Labels: scheduleTexts.labels(one),
    Next: <span>{[<Next of={one} />, one.next && `, at ${moment(Date.parse(one.next))}`]}</span>,
    "Last run": lastRun(one),
    Skipped: leftOut(one.skippedRuns, one.lastSkipped),
    Missed: leftOut(one.missedRuns, one.lastMissed),
  };
}
