/** The page of one run. */
import { useEffect } from "preact/hooks";
import { isRunData } from "../../runs/format/format.ts";
import { runPath, statePath } from "../../protocol/http/paths.ts";
import type { StateOut } from "../../protocol/http/responses.ts";
import type { RunOut } from "../../protocol/http/runs.ts";
import { pace, useLive, type Get } from "../data/live.ts";
import { route, runsUrl, runUrl, stateUrl } from "../data/route.ts";
import { useRun } from "../data/run.ts";
import { StateLink } from "../parts/names.tsx";
import { Head, Link, Progress } from "../parts/page.tsx";
import { RunStatus } from "../parts/status.tsx";
import { Lasted, Moment } from "../parts/time.tsx";
import { RunButtons } from "./actions.tsx";
import { addressOf } from "./address.ts";
import { Situation } from "./situation.tsx";
import { Timeline } from "./timeline.tsx";

const parentsMax = 5;

export function RunView({ name }: { name: string }) {
  const address = addressOf(route.use().query);
  const live = useRun(name, address.place, address.unfolded);
  if (live.error?.code === "not_found" || live.error?.status === 400) return <NoRun id={name} />;
  const run = live.data?.run;
  return (
    <>
      <div>
        <Parents parent={run?.Parent} />
        <Head title={[name, run && <RunStatus run={run} />]} text={run && facts(run)}>
          {run && <RunButtons run={run} />}
        </Head>
      </div>
      <Progress of={live} />
      {run && <Situation run={run} />}
      {live.data && <Timeline {...live.data} address={address} />}
    </>
  );
}

/** A plain state may have an ID like that of a run. */
function NoRun({ id }: { id: string }) {
  const { data } = useLive((get) => get<StateOut>(statePath(id)), pace.steady);
  const isPlain = data !== undefined && !isRunData(data.Data);
  useEffect(() => {
    if (isPlain) location.replace(stateUrl(id));
  }, [isPlain]);
  return <Head title={id} text="No run has this ID. It has not begun, or was deleted." />;
}

/**
 * Reads the ancestors of a run, the farthest first. The list ends at a parent that is gone, or that the token may not
 * read.
 */
async function readParents(get: Get, parent: string | undefined): Promise<string[]> {
  const parents: string[] = [];
  for (let id = parent; id !== undefined && parents.length < parentsMax;) {
    parents.unshift(id);
    id = (await get<RunOut>(runPath(id)).catch(() => undefined))?.Parent;
  }
  return parents;
}

function Parents({ parent }: { parent: string | undefined }) {
  const { data = [] } = useLive(
    (get, last?: string[]) => Promise.resolve(last ?? readParents(get, parent)),
    pace.slow,
    parent,
  );
  return (
    <small class="crumbs" role="navigation" aria-label="Parents">
      <Link text="Runs" to="#/runs" />
      {data.map((id) => (
        <StateLink id={id} />
      ))}
    </small>
  );
}

function facts({ ID, Type, Activity, CodeVersion, CreatedAt, EndedAt, Priority, ForkOf, Labels = {} }: RunOut) {
  const labels = Object.entries(Labels).map((pair) => pair.join("="));
  const all = [
    <Link text={Activity ? `${Type}.${Activity}` : Type} to={runsUrl({ type: Type })} />,
    CodeVersion && `version ${CodeVersion}`,
    ["started ", <Moment at={CreatedAt} />],
    [EndedAt ? "took " : "open for ", <Lasted from={CreatedAt} to={EndedAt} />],
    Priority && `priority ${Priority}`,
    ForkOf && <Link text={`Forked from ${ForkOf}`} to={runUrl(ForkOf)} />,
    ...labels.map((label) => <Link text={label} to={runsUrl({ label })} />),
    <Link text="Raw state" to={stateUrl(ID)} />,
  ];
  return (
    <span class="facts row">
      {all.filter(Boolean).map((fact) => (
        <span>{fact}</span>
      ))}
    </span>
  );
}
