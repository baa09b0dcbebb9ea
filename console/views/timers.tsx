/** What fires next: timers and schedules. */
import type { StateOut } from "../../protocol/responses.js";
import { namespaceOf, splitId } from "../../protocol/frozen/names.js";
import { messageName, prefixOf, scheduleName } from "../../protocol/names.js";
import type { Timetable } from "../../sdk/schedules.js";
import type { TimerOut } from "../../protocol/inspection.js";
import { excerpt } from "../data/json.js";
import { pace, readList, startAt, useLive } from "../data/live.js";
import { mayWrite, scopes } from "../data/session.js";
import { Bars } from "../parts/bars.js";
import { StateLink } from "../parts/names.js";
import { Button, Head, Link, Section } from "../parts/page.js";
import { changeSchedule } from "../parts/schedule-actions.js";
import { List, type Columns } from "../parts/table.js";
import { Countdown, hourMs, moment, number } from "../parts/time.js";

const timers = { path: "/timers", member: "Timers" };
const chartedMax = 500;
const schedulePrefix = prefixOf(scheduleName);
const reasons = {
  time: "select",
  notBefore: "a late case of",
  lease: "the end of its lease",
  delay: "its next attempt",
};

/** The timer of a schedule belongs to a message, whose key begins with the name of the schedule. */
function timerName({ ID }: TimerOut) {
  const [type, key = ""] = splitId(ID).id.split("/");
  if (type !== messageName(scheduleName)) return <StateLink id={ID} />;
  return <Link text={`schedule ${key.replace(/%2[5F]/g, decodeURIComponent)}`} to="#/timers" look="name" />;
}

export const timerColumns = {
  Name: timerName,
  "Wakes for": ({ Kind, Select = "" }) => `${reasons[Kind]} ${Select}`,
  In: ({ At }) => <Countdown at={At} />,
  At: ({ At }) => moment(At),
} satisfies Columns<TimerOut>;

export function useTimers(limit: number) {
  const { data } = useLive((get) => readList<TimerOut>(get, { ...timers, limit }, 1), pace.steady);
  return { next: data?.items.toSorted((a, b) => a.At - b.At).slice(0, limit), hasMore: !!data?.rest.length };
}

function leftOut(how: string, count: unknown, last: unknown) {
  const at = typeof last === "string" ? Date.parse(last) : NaN;
  if (typeof count !== "number" || !at) return null;
  return <span class="flag" title={`last at ${new Date(at).toLocaleString()}`}>{`${number(count)} ${how}`}</span>;
}

const scheduleColumns: Columns<StateOut> = {
  Schedule: ({ ID }) => <StateLink id={ID} />,
  Starts: ({ Vars: { process: workflow, times, skippedRuns, lastSkipped, missedRuns, lastMissed } = {} }) => {
    if (times === undefined) return "nothing: it was removed";
    const { cron, every, timeZone = "UTC" } = (times ?? {}) as Timetable;
    const when = cron ? `at ${excerpt(cron)} in ${excerpt(timeZone)}` : `every ${excerpt(every)}`;
    const plan = `${excerpt(workflow)} ${when}`.replaceAll('"', "");
    return [plan, leftOut("skipped", skippedRuns, lastSkipped), leftOut("missed", missedRuns, lastMissed)];
  },
  In: ({ Vars: { next, paused } = {} }) => {
    if (typeof next === "string" && Date.parse(next)) return <Countdown at={Date.parse(next)} />;
    return paused ? "paused" : "never";
  },
  Actions: ({ ID, Vars: { paused, times } = {} }) => {
    if (times === undefined) return null;
    const button = (text: string, verb: "trigger" | "pause" | "resume") => {
      const run = () => changeSchedule(ID, verb, (times as Timetable | null)?.overlap);
      return <Button text={text} look="quiet" run={run} />;
    };
    return (
      mayWrite(ID) && [button("Run now", "trigger"), paused ? button("Resume", "resume") : button("Pause", "pause")]
    );
  },
};

export function Timers() {
  const { next, hasMore } = useTimers(chartedMax);
  const first = next?.[0] && ["The next timer fires in ", <Countdown at={next[0].At} />];
  const namespaces = new Set(scopes().map(namespaceOf));
  const plans = {
    path: "/state",
    member: "States",
    from: [...namespaces].flatMap((one) => startAt(one + schedulePrefix)),
  };
  return (
    <>
      <Head title={first ?? "Timers"} text="Time cases, ends of leases, and next attempts." />
      <Section
        title="Per hour"
        more={hasMore ? `only the next ${number(next?.length ?? 0)} timers` : "the next 24 hours"}
      >
        <Bars points={next?.map(({ At }) => [At, 1]) ?? []} from={Date.now()} stepMs={hourMs} steps={24} />
      </Section>
      <Section title="Schedules">
        <List columns={scheduleColumns} source={plans} keyOf={({ ID }) => ID} empty="No schedule is set." />
      </Section>
      <Section title="In order">
        <List<TimerOut> columns={timerColumns} source={timers} keyOf={JSON.stringify} empty="No timer is set." />
      </Section>
    </>
  );
}
