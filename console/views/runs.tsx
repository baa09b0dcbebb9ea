/** The list of runs, with counts, filters that are kept in the address, and actions on marked rows. */
import { useMemo } from "preact/hooks";
import type { FoundRunOut } from "../../protocol/http/queries.ts";
import { runStatuses, statusFilters, type RunStatusFilter, type RunSummaryOut } from "../../protocol/http/runs.ts";
import { isEnd } from "../../runs/views/summary.ts";
import { excerpt } from "../data/json.ts";
import { pace, startAt, useLive } from "../data/live.ts";
import { route, runsUrl, runUrl, setQuery, urlWith } from "../data/route.ts";
import { columnsIn, countRuns, searchOf } from "../data/runs.ts";
import { rights } from "../data/session.ts";
import { isIndexed, runFilters, useFinding, useSummary, type Counts } from "../data/summary.ts";
import { useMarks } from "../parts/buttons.tsx";
import { StateLink } from "../parts/names.tsx";
import { Button, Head, Link } from "../parts/page.tsx";
import { brief, RunStatus, Strip } from "../parts/status.tsx";
import { Filter, List, noMatch, type Columns } from "../parts/table.tsx";
import { count, Lasted, Moment } from "../parts/time.tsx";
import { askToStart, markedActions } from "../run/actions.tsx";

const periods = {
  "": "Any time",
  "15m": "Last 15 minutes",
  "1h": "Last hour",
  "1d": "Last 24 hours",
  "7d": "Last 7 days",
};

const openStatuses = runStatuses.filter((one) => !isEnd(one));

export function Runs() {
  const { status = "", columns: chosen = "", ...query } = route.use().query;
  const { search, mistakeText } = useMemo(() => searchOf(query), [JSON.stringify(query)]);
  const titles = columnsIn(chosen);
  const order = isIndexed(search.prefix ?? "") ? "newest" : "id";
  const path = search.where === undefined && titles.length === 0 ? "/run" : "/run/query";
  const asked = { ...search, order, status: status || undefined, columns: titles.join() || undefined };
  const source = { path, member: "Runs", query: asked, from: startAt(search.prefix) };
  // After a change of the filter, the last counts belong to another one.
  const counted = useLive(async (get) => ({ search, ...(await countRuns(get, search)) }), pace.steady, search);
  const isCurrent = JSON.stringify(counted.data?.search) === JSON.stringify(search);
  const counts = counted.error?.status || !isCurrent ? undefined : counted.data;
  const mistake = counted.error?.details["Position"] === undefined ? undefined : mistakeText(counted.error.message);
  const { mark, bar } = useMarks(markedActions, "run");
  const Run = (run: FoundRunOut) => [mark(run), <StateLink id={run.ID} to={runUrl(run.ID)} />];
  const own = titles.map((title) => [title, (run: FoundRunOut) => <Cell title={title} run={run} />] as const);
  const isFiltered = status !== "" || Object.values(query).some(Boolean);
  return (
    <>
      <Heading status={status} counts={counts} order={order} />
      <div class="filters">
        <Filters />
        {mistake && (
          <p class="bad" role="alert">
            {mistake}
          </p>
        )}
        {query["where"] && counts?.warnings.map((warning) => <p class="soft">{warning}</p>)}
        <div class="box">
          <Strip of={runFilters} counts={counts} current={status} urlOf={urlWith} />
        </div>
      </div>
      {bar}
      {!mistake && (
        <div class="box">
          <List
            look={own.length > 0 ? "runs chosen" : "runs"}
            columns={{ Run, ...columns, ...(own.length > 0 ? Object.fromEntries(own) : times) }}
            source={source}
            keyOf={({ ID }) => ID}
            empty={isFiltered ? noMatch : noRuns(!!counts?.total)}
          />
        </div>
      )}
    </>
  );
}

function Heading({
  status,
  counts,
  order,
}: {
  status: string;
  counts?: Counts<RunStatusFilter> | undefined;
  order: string;
}) {
  const { needs } = useSummary();
  const { type = "", q, label, where, since, before } = route.use().query;
  const all = [type, q, label, where, since, before].some(Boolean) ? "Those that match" : "All";
  const number = counts?.text(...(status === "open" ? openStatuses : statusFilters.filter((one) => one === status)));
  return (
    <Head
      title={number ? `${number} ${number === "1" ? "run" : "runs"}` : "Runs"}
      text={`${status ? `The ${status} ones` : all}, ${order === "id" ? "by ID" : "latest change first"}.`}
    >
      {needs > 0 && (
        <Link text={count(needs, "thing needs you", "things need you")} to="#/overview" look="button bad" />
      )}
      {rights.get()?.Write.length !== 0 && <Button text="Start a run…" run={() => askToStart(type)} />}
    </Head>
  );
}

function Filters() {
  const { since = "" } = route.use().query;
  return (
    <>
      <Filter hint="ID, or a part of it" label="ID" />
      <Filter name="type" hint="Type" label="Type" />
      <Filter name="label" hint="label=value" label="Labels" />
      <select
        aria-label="Last change"
        value={since}
        onChange={(event) => setQuery({ since: event.currentTarget.value })}
      >
        {Object.entries({ [since]: `Since ${since}`, ...periods }).map(([value, text]) => (
          <option value={value}>{text}</option>
        ))}
      </select>
      <Filter name="where" hint='Query: vars.total > 50 && waiting > duration("10m")' label="Query" />
      <Filter name="columns" hint="Columns: vars.city, vars.total" label="Columns" />
    </>
  );
}

function Cell({ title, run: { Columns } }: { title: string; run: FoundRunOut }) {
  const value = Columns?.[title] ?? "–";
  const text = typeof value === "string" ? value : excerpt(value);
  return (
    <span class="cell" data-title={title} title={text}>
      {text}
    </span>
  );
}

const noRuns = (hasStates: boolean) => [
  <b>No runs yet.</b>,
  <span class="soft">
    A run appears here when a program starts a workflow. To see some, try <code>slct dev --demo</code>.
  </span>,
  hasStates && [
    <span class="soft">The counts above include plain states, which no SDK has started.</span>,
    <Link text="See the plain states" to="#/states?status=" look="button" />,
  ],
];

const columns: Columns<RunSummaryOut> = {
  Status: (run) => <RunStatus run={run} />,
  Type: ({ Type, Activity, CodeVersion }) => [
    <Link text={Activity ? `${Type}.${Activity}` : Type} to={runsUrl({ type: Type })} />,
    CodeVersion && !Activity && <small> v{CodeVersion}</small>,
  ],
  "Problem or error": (run) => <Trouble run={run} />,
};

/** Chosen columns take the place of these. */
const times: Columns<RunSummaryOut> = {
  Started: ({ CreatedAt }) => <Moment at={CreatedAt} />,
  Duration: ({ CreatedAt, EndedAt }) => <Lasted from={CreatedAt} to={EndedAt} />,
};

function Trouble({ run: { ID, Status, Problem, Blocker, Error, PausedReason, Limit } }: { run: RunSummaryOut }) {
  const finding = useFinding(({ Members }) => Members.includes(ID));
  const blocked = Blocker && `Waits for ${Blocker.ID}: ${Blocker.Message}`;
  const text = Problem?.Message ?? blocked ?? Error?.Message ?? PausedReason ?? (finding ? undefined : Limit?.Message);
  if (text === undefined) return Status === "waiting" && finding && brief(finding);
  return (
    <span class={(Problem ?? Blocker) || Status === "failed" ? "bad" : "soft"} title={text}>
      {text}
    </span>
  );
}
