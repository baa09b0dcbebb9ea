/** What fires next. */
import { useEffect, useState } from "preact/hooks";
import { namespaceOf, splitId } from "../../protocol/frozen/names.ts";
import type { TimerOut } from "../../protocol/http/inspection.ts";
import { messageName, prefixOf, scheduleName } from "../../protocol/names.ts";
import { runPath } from "../../protocol/http/paths.ts";
import type { RunOut } from "../../protocol/http/runs.ts";
import { pace, readList, useLive } from "../data/live.ts";
import { scheduleUrl } from "../data/route.ts";
import { readOnce } from "../data/session.ts";
import { Bars } from "../parts/bars.tsx";
import { StateLink } from "../parts/names.tsx";
import { Head, Link, Section } from "../parts/page.tsx";
import { List, type Columns } from "../parts/table.tsx";
import { Countdown, hourMs, moment, number } from "../parts/time.tsx";

const timers = { path: "/timers", member: "Timers" };
const chartedMax = 500;
const reasons = {
  time: "select",
  notBefore: "a late case of",
  lease: "the end of its lease",
  delay: "its next attempt",
};

/** The timer of a schedule is in a message with a random key, whose parent is the schedule. */
function ScheduleOf({ id }: { id: string }) {
  const [parent, setParent] = useState<string>();
  useEffect(() => {
    readOnce<RunOut>(runPath(id), { values: "none" }).then(
      ({ Parent }) => setParent(Parent),
      () => undefined,
    );
  }, []);
  if (parent === undefined) return <Link text="a schedule" to="#/schedules" look="name" />;
  const name = namespaceOf(id) + splitId(parent).id.slice(prefixOf(scheduleName).length);
  return <Link text={`schedule ${name}`} to={scheduleUrl(name)} look="name" />;
}

function timerName({ ID }: TimerOut) {
  const isOfSchedule = splitId(ID).id.startsWith(prefixOf(messageName(scheduleName)));
  return isOfSchedule ? <ScheduleOf key={ID} id={ID} /> : <StateLink id={ID} />;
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

export function Timers() {
  const { next, hasMore } = useTimers(chartedMax);
  const first = next?.[0] && ["The next timer fires in ", <Countdown at={next[0].At} />];
  return (
    <>
      <Head title={first ?? "Timers"} text="Time cases, ends of leases, and next attempts." />
      <Section
        title="Per hour"
        more={hasMore ? `only the next ${number(next?.length ?? 0)} timers` : "the next 24 hours"}
      >
        <Bars points={next?.map(({ At }) => [At, 1]) ?? []} from={Date.now()} stepMs={hourMs} steps={24} />
      </Section>
      <Section title="In order">
        <List<TimerOut> columns={timerColumns} source={timers} keyOf={JSON.stringify} empty="No timer is set." />
      </Section>
    </>
  );
}
