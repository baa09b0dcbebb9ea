/** The queues of runs, their limits, and the workers that poll them. */
import type { StatesOut } from "../../protocol/responses.js";
import { boundText, rulePrefix, isOfLimit, type Bound } from "../../protocol/frozen/limits.js";
import { ruleIn, type Rule } from "../../protocol/limits.js";
import { namespaceOf } from "../../protocol/frozen/names.js";
import { pageMax } from "../../protocol/paths.js";
import type { QueueOut, QueuesOut, WorkerOut, WorkersOut } from "../../protocol/runs.js";
import { pace, useLive, type Get } from "../data/live.js";
import { runsUrl } from "../data/route.js";
import { scopes } from "../data/session.js";
import { Icon } from "../parts/icon.js";
import { Head, Link, Progress, Section } from "../parts/page.js";
import { Table, type Columns } from "../parts/table.js";
import { Age, count, moment, number } from "../parts/time.js";

async function load(get: Get) {
  const readAll = <T,>(path: string) => Promise.all(scopes().map((prefix) => get<T>(path, { prefix })));
  const [workers, queues] = await Promise.all([readAll<WorkersOut>("/workers"), readAll<QueuesOut>("/queues")]);
  // The response for each prefix has only a part of a worker, so the parts are joined by its name.
  const byName = Map.groupBy(
    workers.flatMap(({ Workers }) => Workers),
    ({ Name }) => Name,
  );
  const types = queues.flatMap(({ Queues }) => Queues.map(({ Type }) => Type));
  const { limits, areAll } = await readLimits(get, [...scopes(), ...types]);
  return {
    limits,
    workers: [...byName.values()].map((parts) => parts.reduce(join)),
    queues: queues
      .flatMap(({ Queues }) => Queues)
      .filter((queue) => isUnserved(queue) || !isOfLimit(`${queue.Type}/`))
      .sort((a, b) => Number(isUnserved(b)) - Number(isUnserved(a)) || b.Pending - a.Pending),
    knownSince: Math.max(0, ...workers.map(({ KnownSince }) => KnownSince)),
    isComplete: areAll && [...workers, ...queues].every(({ Complete }) => Complete),
  };
}

/** The page reads the limits of at most this many namespaces. */
const spacesMax = 20;

/** A rule, or one of its keys that has a value of its own. */
type LimitRow = { space: string; rule: Rule; key?: string; bound: Bound };

/** @param names they tell which namespaces there are */
async function readLimits(get: Get, names: readonly string[]) {
  const spaces = [...new Set(names.map(namespaceOf))].filter((space) => scopes(space + rulePrefix)[0]);
  const read = (space: string) => get<StatesOut>("/state", { prefix: scopes(space + rulePrefix)[0], limit: pageMax });
  const pages = await Promise.all(spaces.slice(0, spacesMax).map(read));
  const limits = pages
    .flatMap(({ States }) => States)
    .flatMap(({ ID, Data }): LimitRow[] => {
      const space = namespaceOf(ID);
      const rule = ruleIn(Data);
      if (rule === undefined) return [];
      const keys = (rule.keys ?? []).map(([key, bound]) => ({ space, rule, key, bound }));
      return [{ space, rule, bound: rule.set ?? rule.declared }, ...keys];
    })
    .sort((a, b) => (a.space + a.rule.name).localeCompare(b.space + b.rule.name));
  return { limits, areAll: spaces.length <= spacesMax && pages.every(({ Cursor }) => Cursor === null) };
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
  const { workers, queues, limits, knownSince, isComplete = true } = live.data ?? {};
  const title = workers ? count(workers.filter(({ Active }) => Active).length, "active worker") : "Workers";
  return (
    <>
      <Head title={title} text="Each type of run has a queue. A pending run waits there until a worker takes it." />
      <Progress of={live} />
      <div class="stack figures">
        <Section title="Queues">
          <Table columns={queueColumns} items={queues} empty="No worker polls, and no run waits for one." />
        </Section>
        {limits?.[0] && (
          <Section title="Limits" more="slct limit set changes them">
            <Table columns={limitColumns} items={limits} />
          </Section>
        )}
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

const queueColumns: Columns<QueueOut> = {
  Type: ({ Type }) => (
    <a class="name" href={runsUrl({ type: Type })}>
      {Type}
    </a>
  ),
  Workers: (queue) =>
    isUnserved(queue) ? <span class="bad">{[<Icon of="problem" />, "none"]}</span> : number(queue.Workers),
  Pending: ({ Type, Pending }) => runs(Pending, Type, "pending"),
  Oldest: ({ OldestPendingAt }) => (OldestPendingAt ? <Age at={OldestPendingAt} /> : "–"),
  Running: ({ Type, Running }) => runs(Running, Type, "running"),
};

const limitColumns: Columns<LimitRow> = {
  Limit: ({ space, rule }) => [<span class="name">{rule.name}</span>, space && <small> in {space.slice(0, -1)}</small>],
  Kind: ({ rule }) => rule.kind,
  For: ({ rule, key }) => {
    if (key !== undefined) return `key ${key}`;
    return rule.isKeyed ? "each key" : "all";
  },
  Value: ({ bound }) => (bound.count === 0 ? <span class="bad">{boundText(bound)}</span> : boundText(bound)),
  Declared: ({ rule }) => boundText(rule.declared),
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
