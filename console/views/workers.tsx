/** The queues of runs, and the workers that poll them. */
import { isOfLimit } from "../../protocol/frozen/limits.ts";
import type { QueueOut, QueuesOut, WorkerOut, WorkersOut } from "../../protocol/http/runs.ts";
import { pace, useLive, type Get } from "../data/live.ts";
import { runsUrl } from "../data/route.ts";
import { scopes } from "../data/session.ts";
import { useFinding } from "../data/summary.ts";
import { Icon } from "../parts/icon.tsx";
import { Head, Link, Progress, Section } from "../parts/page.tsx";
import { Table, type Columns } from "../parts/table.tsx";
import { Age, count, moment, number } from "../parts/time.tsx";

async function load(get: Get) {
  const readAll = <T,>(path: string) => Promise.all(scopes().map((prefix) => get<T>(path, { prefix })));
  const [workers, queues] = await Promise.all([readAll<WorkersOut>("/workers"), readAll<QueuesOut>("/queues")]);
  // The response for each prefix has only a part of a worker, so the parts are joined by its name.
  const byName = Map.groupBy(
    workers.flatMap(({ Workers }) => Workers),
    ({ Name }) => Name,
  );
  return {
    workers: [...byName.values()].map((parts) => parts.reduce(join)),
    queues: queues
      .flatMap(({ Queues }) => Queues)
      .filter((queue) => isUnserved(queue) || !isOfLimit(`${queue.Type}/`))
      .sort((a, b) => Number(isUnserved(b)) - Number(isUnserved(a)) || b.Pending - a.Pending),
    knownSince: Math.max(0, ...workers.map(({ KnownSince }) => KnownSince)),
    isComplete: [...workers, ...queues].every(({ Complete }) => Complete),
  };
}

const join = (a: WorkerOut, b: WorkerOut): WorkerOut => ({
  Name: a.Name,
  LastPollAt: Math.max(a.LastPollAt, b.LastPollAt),
  Active: a.Active || b.Active,
  Types: [...a.Types, ...b.Types],
  Leases: a.Leases + b.Leases,
});

const isUnserved = ({ Pending, Workers }: QueueOut) => Pending > 0 && Workers === 0;

export function Workers() {
  const live = useLive(load, pace.steady);
  const { workers, queues, knownSince, isComplete = true } = live.data ?? {};
  const title = workers ? count(workers.filter(({ Active }) => Active).length, "active worker") : "Workers";
  return (
    <>
      <Head title={title} text="Each type of run has a queue. A pending run waits there until a worker takes it." />
      <Progress of={live} />
      <div class="stack cards">
        <Section title="Queues">
          <Table columns={queueColumns} items={queues} empty="No worker polls, and no run waits for one." />
        </Section>
        <Section title="Workers" more={knownSince && `polls of the last 5 minutes, known since ${moment(knownSince)}`}>
          <Table columns={workerColumns} items={workers} empty="No worker has polled." />
        </Section>
      </div>
      {!isComplete && (
        <p class="soft">There are more than these lists show. Add ?prefix= before the # of the address.</p>
      )}
    </>
  );
}

const runs = (n: number, type: string, status: string) =>
  n ? <Link text={number(n)} to={runsUrl({ type, status })} /> : "–";

/** Workers that poll a queue may still lack the version or the activity of its runs. */
function Supply({ queue }: { queue: QueueOut }) {
  const lack = useFinding(({ Kind, Members }) => Kind === "no_version" && !!Members[0]?.startsWith(`${queue.Type}/`));
  const bad = (text: string | undefined) => <span class="bad">{[<Icon of="problem" />, " ", text]}</span>;
  if (isUnserved(queue)) return bad("none");
  return lack ? (
    <>
      {number(queue.Workers)} {bad(lack.Error)}
    </>
  ) : (
    number(queue.Workers)
  );
}

const queueColumns: Columns<QueueOut> = {
  Type: ({ Type }) => (
    <a class="name" href={runsUrl({ type: Type })}>
      {Type}
    </a>
  ),
  Workers: (queue) => <Supply queue={queue} />,
  Pending: ({ Type, Pending }) => runs(Pending, Type, "pending"),
  Oldest: ({ OldestPendingAt }) => (OldestPendingAt ? <Age at={OldestPendingAt} /> : "–"),
  Running: ({ Type, Running }) => runs(Running, Type, "running"),
};

const workerColumns: Columns<WorkerOut> = {
  Worker: ({ Name }) => (
    <span class="name" title={Name}>
      {Name}
    </span>
  ),
  Serves: ({ Types }) => (
    <span class="row">
      {Types.map(({ Type, Serves }) => (
        <a class="tag" href={runsUrl({ type: Type })}>
          {Type || "all"} <small>{Serves?.join(", ")}</small>
        </a>
      ))}
    </span>
  ),
  Status: ({ Active }) => (Active ? "active" : <span class="soft">gone</span>),
  "Last poll": ({ LastPollAt }) => [<Age at={LastPollAt} />, " ago"],
  Leases: ({ Leases }) => number(Leases),
};
