/** The runs that a waiting run or state waits for, directly or not, and that do not go on. */
import type { WhyOut } from "../../protocol/inspection.js";
import { runPath } from "../../protocol/paths.js";
import type { RunOut, RunsOut } from "../../protocol/runs.js";
import { traceOfRun } from "../../protocol/trace.js";
import { findBlockers, troubleOf } from "../../sdk/client/blockers.js";
import { pace, useLive, type Get } from "../data/live.js";
import { runUrl } from "../data/route.js";
import { Process } from "../parts/names.js";
import { Trace } from "./trace.js";

export function Blockers({ why }: { why: WhyOut }) {
  const refused = () => undefined;
  const load = (get: Get) =>
    findBlockers(why, {
      getRun: (id) => get<RunOut>(runPath(id)).catch(refused),
      listRuns: (filter) => get<RunsOut>("/run", filter).catch(refused),
    });
  const { data = [] } = useLive(load, pace.steady, why.Links.map(({ For }) => For).join());
  const blockers = data.map(({ run, through }) => (
    <div class="blocker">
      <p class={run.Problem && "bad"}>
        <Process id={run.ID} to={runUrl(run.ID)} />
        {through[0] && `, for which ${through.at(-1)} waits`}: {troubleOf(run)}
      </p>
      <Trace lines={traceOfRun(run)} />
    </div>
  ));
  return <>{blockers}</>;
}
