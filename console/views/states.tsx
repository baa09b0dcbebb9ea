/** The list of states, with counts, a filter, and actions on marked rows. */
import type { StateOut } from "../../protocol/http/responses.ts";
import { cancelChannel } from "../../protocol/frozen/names.ts";
import { excerpt } from "../data/json.ts";
import { pace, startAt, useLive } from "../data/live.ts";
import { route, stateUrl, urlWith } from "../data/route.ts";
import { readCounts, statuses, useFinding } from "../data/summary.ts";
import { stateActions } from "../parts/actions.tsx";
import { useMarks } from "../parts/buttons.tsx";
import { caseCode } from "../parts/code.tsx";
import { StateLink } from "../parts/names.tsx";
import { Head } from "../parts/page.tsx";
import { brief, Strip } from "../parts/status.tsx";
import { Filter, List, noMatch, type Columns } from "../parts/table.tsx";
import { Age, Countdown } from "../parts/time.tsx";

const casesMax = 3;
const orders = { id: "by name", oldest: "longest wait first", newest: "latest change first" };

function filterOf(text: string): { prefix?: string; label?: string; chan?: string } {
  if (/^<-./.test(text)) return { chan: text.slice(2) };
  return text.includes("=") ? { label: text } : { prefix: text };
}

export function States() {
  const { q = "", status = q ? "" : "waiting" } = route.use().query;
  const filter = filterOf(q);
  const byAge = ["", "done", "failed"].includes(status) ? "newest" : "oldest";
  const order = filter.prefix || filter.chan ? "id" : byAge;
  const query = { ...filter, order, status: status || undefined };
  const source = { path: "/state", member: "States", query, from: startAt(filter.prefix) };
  const counted = useLive((get) => readCounts(get, filter), filter.chan ? pace.off : pace.steady, q);
  const counts = filter.chan ? undefined : counted.data;
  const title = counts ? `${counts.text()} ${counts.total === 1 ? "state" : "states"}` : "States";
  const { mark, bar } = useMarks(stateActions, "state");
  const name = (state: StateOut) => [
    mark(state),
    <StateLink id={state.ID} status={state.Status} to={stateUrl(state.ID)} />,
  ];
  return (
    <>
      <Head title={title} text={`${status ? `The ${status} ones` : "All"}, ${orders[order]}.`} />
      <div class="row">
        <Filter hint="Beginning of a name, label=value, or <-channel" />
        <div class="box">
          <Strip of={statuses} counts={counts} current={status} urlOf={urlWith} />
        </div>
      </div>
      {bar}
      <div class="box">
        <List columns={{ State: name, ...columns }} source={source} keyOf={({ ID }) => ID} empty={noMatch} />
      </div>
    </>
  );
}

const openCases = ({ ID, Selects }: StateOut) =>
  Selects.flatMap(({ Cases, Result }) => (Result ? [] : Cases)).filter(({ Chan }) => Chan !== cancelChannel(ID));

const columns: Columns<StateOut> = {
  "Waits on": (state) => <Situation state={state} />,
  For: ({ UpdatedAt }) => <Age at={UpdatedAt} />,
  "Next timer": (state) => {
    const at = Math.min(...openCases(state).map(({ At = Infinity }) => At));
    return at < Infinity ? <Countdown at={at} /> : "–";
  },
};

function Situation({ state }: { state: StateOut }) {
  const { ID, Status, LastError, PausedReason, Vars } = state;
  const finding = useFinding(({ Members }) => Members.includes(ID));
  const other = Status === "pending" ? "a worker" : (finding?.Error ?? LastError ?? PausedReason);
  if (Status !== "waiting") return <span class="soft">{other ?? (Vars ? excerpt(Vars) : "–")}</span>;
  const cases = openCases(state).map((one, n) => [n > 0 && " or ", <code>{caseCode(one)}</code>]);
  return [cases.slice(0, casesMax), cases.length > casesMax && " …", finding && brief(finding)];
}
