/** Whether anything needs a person, and how the cluster does. */
import { useRef } from "preact/hooks";
import type { ClusterOut, NodeOut } from "../../protocol/http/responses.ts";
import { backupText } from "../../protocol/backup.ts";
import type { FindingOut } from "../../protocol/http/inspection.ts";
import { pace, useLive } from "../data/live.ts";
import { channelUrl, limitUrl, looksLikeRun, runOrStateUrl, runsUrl } from "../data/route.ts";
import { mayWrite, rights, scopes } from "../data/session.ts";
import { readCounts, readRunCounts, runFilters, useSummary } from "../data/summary.ts";
import { Bars } from "../parts/bars.tsx";
import { askToHold, HoldLine } from "../parts/holds.tsx";
import { Icon } from "../parts/icon.tsx";
import { Channel, Nobody, StateLink, WaitLine } from "../parts/names.tsx";
import { Button, Head, Link, Progress, Section } from "../parts/page.tsx";
import { Coverage, glyphOf, Strip } from "../parts/status.tsx";
import { Table, type Columns } from "../parts/table.tsx";
import { Age, count, hourMs, minuteMs, number } from "../parts/time.tsx";
import { FirstSteps } from "./doors.tsx";
import { timerColumns, useTimers } from "./timers.tsx";

const thingsMax = 20;
const failuresMax = 5;
const namesMax = 3;

export function Overview() {
  const { findings, needs, isKnown } = useSummary();
  const counts = useLive((get) => readCounts(get), pace.steady);
  const runs = useLive((get) => readRunCounts(get), pace.steady);
  const cluster = useLive((get) => get<ClusterOut>("/cluster"), rights.get()?.Admin ? pace.slow : pace.off).data;
  const nodes = cluster?.Nodes;
  const { next } = useTimers(3);
  const mayRead = scopes().length > 0;
  const isNew = counts.data?.total === 0 && mayWrite("");
  // The getting-started steps stay after the first run appears, because the user still needs the later ones.
  const wasNew = (useRef(false).current ||= isNew);
  const calm = isNew
    ? "Ready for the first run"
    : findings.data?.rest.length
      ? "Nothing found so far"
      : "Nothing needs you";
  const quiet = isKnown && mayRead ? calm : "Overview";
  const title = needs > 0 ? count(needs, "thing needs you", "things need you") : quiet;
  const started = counts.data?.minutes.map(({ At, Started }) => [At, Started] as const) ?? [];
  return (
    <>
      <Head
        title={title}
        text={
          isNew
            ? "Three lines, in any terminal. This page follows along."
            : "Waiting is normal. Only what is stuck or has failed unexpectedly appears here."
        }
      >
        {rights.get()?.Write.length !== 0 && <Button text="Hold…" run={askToHold} />}
      </Head>
      <Needs />
      {wasNew && <FirstSteps />}
      <Section title="Runs" more={<Link text="All runs" to="#/runs" />}>
        {runs.error?.status ? (
          <Progress of={runs} />
        ) : (
          <Strip of={runFilters} counts={mayRead ? runs.data : undefined} urlOf={runsUrl} />
        )}
      </Section>
      <div class="columns">
        {started.length > 0 && (
          <Section title="Started per minute">
            <Bars points={started} from={Date.now() - hourMs} stepMs={minuteMs} steps={60} />
          </Section>
        )}
        <Section title="Next timers" more={<Link text="All timers" to="#/timers" />}>
          <Table columns={{ Name: timerColumns.Name, In: timerColumns.In }} items={next} empty="No timer is set." />
        </Section>
      </div>
      {nodes && (
        <Section title="Nodes">
          <Table columns={nodeColumns} items={nodes} />
          {cluster?.Backup && <p class={cluster.Backup.Problem && "bad"}>{backupText(cluster.Backup)}</p>}
        </Section>
      )}
    </>
  );
}

function Needs() {
  const { things, failures, problems, holds } = useSummary();
  return (
    <>
      <div class="box stuck">
        {problems.map((text) => (
          <p class="finding bad">{sentence(text)}</p>
        ))}
        {holds.map((hold) => (
          <HoldLine hold={hold} />
        ))}
        {things.slice(0, thingsMax).map(finding)}
        <More count={things.length - thingsMax} />
      </div>
      <Coverage />
      {failures.length > 0 && (
        <Section title="Failed runs" more={<Link text="All failed runs" to={runsUrl({ status: "failed" })} />}>
          <div class="box">
            {failures.slice(-failuresMax).reverse().map(finding)}
            <More count={failures.length - failuresMax} />
          </div>
        </Section>
      )}
    </>
  );
}

/** A sentence that begins with the ID of a node keeps its spelling. */
export const sentence = (problem: string) =>
  `${problem.replace(/^(there|a) /, (word) => word[0]!.toUpperCase() + word.slice(1))}.`;

const More = ({ count }: { count: number }) =>
  count > 0 && <p class="finding">{number(count)} more. The command slct findings lists them all.</p>;

const nodeColumns: Columns<NodeOut> = {
  Node: ({ ID }) => ID,
  Role: ({ Role, Reachable }) => (Reachable ? Role : <span class="bad">no response</span>),
  Log: ({ AppliedIndex }) => number(AppliedIndex),
  Version: ({ Version }) => Version,
  "Disk free": ({ DiskFreeBytes: bytes }) => (bytes === undefined ? "–" : `${(bytes / 1e9).toFixed(1)} GB`),
};

function finding(one: FindingOut) {
  const { text, line, url = runOrStateUrl(one.Members[0] ?? "") } = explain(one);
  return (
    <div class="finding row">
      <div class="grow">
        <p>
          <span class="bad">
            <Icon of={glyphOf(one)} />
          </span>{" "}
          <b>{text}</b> <code>{one.Error}</code>
        </p>
        <WaitLine parts={line} />
      </div>
      <Age at={one.Since} />
      <Link text="See why" to={url} look="button" />
    </div>
  );
}

function explain({ Kind, Members, Chan = "", Problem }: FindingOut) {
  const names = Members.map((id) => <StateLink id={id} />);
  const some = [names.slice(0, namesMax), names.length > namesMax && <small>and more</small>];
  const workflows = (one: string, many: string) =>
    names.length === 1
      ? `${Members[0]} ${one}`
      : `${number(names.length)} ${Members.every(looksLikeRun) ? "runs" : "states"} ${many}`;
  switch (Kind) {
    case "circle": {
      const line = [...names.flatMap((name) => [name, "waits for"]), names[0]];
      return { text: workflows("waits for itself.", "wait for each other."), line };
    }
    case "orphan": {
      const line = [names[0], "waits at", <Channel name={Chan} />, "served by", <Nobody text="nobody known" />];
      return { text: `${workflows("waits", "wait")}, and nobody is on the other side.`, line };
    }
    case "full": {
      const line = [some, names[0] && "sending to", <Channel name={Chan} />];
      return { text: "A channel is full and nobody takes from it.", line, url: channelUrl(Chan) };
    }
    case "failed":
      return {
        text: Problem ? `${workflows("is", "are")} paused.` : `${workflows("has", "have")} failed.`,
        line: some,
      };
    case "undelivered":
      return { text: "Signals wait for a run that does not exist.", line: some };
    case "unread":
      return { text: `${workflows("has", "have")} unread signals or values.`, line: some };
    case "returned": {
      const line = [some, names[0] && "sent it to", <Channel name={Chan} />];
      return { text: "A value has returned to its channel, and nobody takes it.", line, url: channelUrl(Chan) };
    }
    case "owed":
      return {
        text: `${workflows("has", "have")} ended, and may have left work without its compensation.`,
        line: some,
      };
    case "code_changed":
    case "given_back":
    case "stalled":
    case "stuck":
      return { text: `${workflows("does", "do")} not go on.`, line: some };
    case "too_large":
      return { text: `${workflows("is", "are")} paused.`, line: some };
    case "retrying":
      return { text: `${workflows("is", "are")} retrying.`, line: some };
    case "stopped":
      return { text: "Runs wait at a stopped limit.", line: some, url: limitUrl(Chan) };
    case "held":
      return { text: "Runs are held.", line: some };
    case "no_worker":
    case "no_version":
      return { text: "Runs wait for a worker.", line: some };
  }
}
