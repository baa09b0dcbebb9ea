/** The list of runs, with counts, filters that are kept in the address, and actions on marked rows. */
import { useMemo } from "preact/hooks";
import { present } from "../../protocol/frozen/present.js";
import { ambiguityOf, parseDuration } from "../../protocol/duration.js";
import type { RunSummaryOut } from "../../protocol/runs.js";
import { pace, startAt, useLive } from "../data/live.js";
import { route, runsUrl, runUrl, setQuery, urlWith } from "../data/route.js";
import { rights } from "../data/session.js";
import { isIndexed, readRunCounts, runFilters, useFinding, useSummary, type RunFilter } from "../data/summary.js";
import { useMarks } from "../parts/buttons.js";
import { StateLink } from "../parts/names.js";
import { Button, Head, Link } from "../parts/page.js";
import { brief, RunStatus, Strip } from "../parts/status.js";
import { Filter, List, noMatch, type Columns } from "../parts/table.js";
import { count, Lasted, Moment } from "../parts/time.js";
import { askToStart, markedActions } from "../run/actions.js";

const periods = {
  "": "Any time",
  "15m": "Last 15 minutes",
  "1h": "Last hour",
  "1d": "Last 24 hours",
  "7d": "Last 7 days",
};

/** A duration counts back from now. The node reads any other time, or says what is wrong with it. */
function instant(text: string): number | string {
  const agoMs = /^\d+$/.test(text) || ambiguityOf(text) ? undefined : parseDuration(text);
  return agoMs === undefined ? text : Math.max(0, Math.floor(Date.now() - agoMs));
}

function filterOf({ q = "", type = "", label = "", since, before }: Record<string, string>): RunFilter {
  const start = type.trim() && `${type.trim()}/`;
  return present({
    prefix: prefixOf(start, q),
    label: label.trim() ? label.trim().split(/\s*,\s*(?=[^,=]+=)/) : undefined,
    since: since ? instant(since) : undefined,
    before: before ? instant(before) : undefined,
  });
}

/** If a type is chosen, the user may type the ID with or without that type. */
function prefixOf(typePrefix: string, typed: string): string {
  if (typed.startsWith(typePrefix)) return typed;
  return typePrefix.startsWith(typed) ? typePrefix : typePrefix + typed;
}

export function Runs() {
  const { status = "", ...query } = route.use().query;
  const { since = "", type = "" } = query;
  const filter = useMemo(() => filterOf(query), [JSON.stringify(query)]);
  const order = isIndexed(filter.prefix ?? "") ? "newest" : "id";
  const from = startAt(filter.prefix);
  const source = { path: "/run", member: "Runs", query: { ...filter, order, status: status || undefined }, from };
  const counted = useLive((get) => readRunCounts(get, filter), pace.steady, filter);
  const counts = counted.error?.status ? undefined : counted.data;
  const { mark, bar } = useMarks(markedActions, "run");
  const Run = (run: RunSummaryOut) => [mark(run), <StateLink id={run.ID} to={runUrl(run.ID)} />];
  const { needs } = useSummary();
  const needsText = count(needs, "thing needs you", "things need you");
  const isFiltered = status !== "" || Object.values(query).some(Boolean);
  return (
    <>
      <Head
        title={counts ? `${counts.text()} ${counts.total === 1 ? "run" : "runs"}` : "Runs"}
        text={`${status ? `The ${status} ones` : "All"}, ${order === "id" ? "by ID" : "latest change first"}.`}
      >
        {needs > 0 && <Link text={needsText} to="#/overview" look="button bad" />}
        {rights.get()?.Write.length !== 0 && <Button text="Start a run…" run={() => askToStart(type)} />}
      </Head>
      <div class="filters">
        <Filter hint="Beginning of an ID" label="ID" />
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
        <div class="box">
          <Strip of={runFilters} counts={counts} current={status} urlOf={urlWith} />
        </div>
      </div>
      {bar}
      <div class="box">
        <List
          look="runs"
          columns={{ Run, ...columns }}
          source={source}
          keyOf={({ ID }) => ID}
          empty={isFiltered ? noMatch : noRuns(!!counts?.total)}
        />
      </div>
    </>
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
  Started: ({ CreatedAt }) => <Moment at={CreatedAt} />,
  Duration: ({ CreatedAt, EndedAt }) => <Lasted from={CreatedAt} to={EndedAt} />,
};

function Trouble({ run: { ID, Status, Problem, Error, PausedReason, Limit } }: { run: RunSummaryOut }) {
  const finding = useFinding(({ Members }) => Members.includes(ID));
  const text = Problem?.Message ?? Error?.Message ?? PausedReason ?? (finding ? undefined : Limit?.Message);
  if (text === undefined) return Status === "waiting" && finding && brief(finding);
  return (
    <span class={Problem || Status === "failed" ? "bad" : "soft"} title={text}>
      {text}
    </span>
  );
}
