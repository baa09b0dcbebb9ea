/** One process: why it waits, its selects, its past and its values. */
import type { SelectOut, StateOut } from "../../protocol/answers.js";
import { cancelSelect, isDoneData, isProcessData } from "../../protocol/run.js";
import type { WhyOut } from "../../protocol/inspection.js";
import { excerpt } from "../data/json.js";
import { pace, useLive } from "../data/live.js";
import { searchUrl } from "../data/route.js";
import { statePath } from "../data/session.js";
import { Actions } from "../parts/actions.js";
import { SelectCode, Tree } from "../parts/code.js";
import { chainOf, Diagram } from "../parts/diagram.js";
import { Icon } from "../parts/icon.js";
import { Head, Link, Progress, Section } from "../parts/page.js";
import { Countdown, moment, number } from "../parts/time.js";
import { History, Journal } from "./past.js";
import { Why } from "./why.js";

export function ProcessView({ name }: { name: string }) {
  const live = useLive((get) => get<StateOut>(statePath(name)), pace.quick);
  const { data: state, error } = live;
  if (error?.code === "not_found")
    return <Head title={name} text="No process has this name. It has not begun, or was deleted." />;
  return (
    <>
      <Head title={[state && <Icon of={state.Status} spoken />, name]}>{state && <Actions states={[state]} />}</Head>
      <Progress of={live} />
      {state && <Details state={state} />}
    </>
  );
}

function Details({ state }: { state: StateOut }) {
  const live = useLive((get) => get<WhyOut>(`${statePath(state.ID)}/why`), pace.slow, state.Version);
  const why = live.data;
  const links = why?.Circle?.Links ?? why?.Links ?? [];
  const selects = state.Selects.toSorted((a, b) => Number(a.ID === cancelSelect) - Number(b.ID === cancelSelect));
  const diagram = <Diagram chains={links.map(chainOf)} isRing={!!why?.Circle} />;
  return (
    <>
      <Progress of={live} />
      {why && <Why state={state} why={why} />}
      {links.some(({ ID }) => ID !== state.ID) && <Section title="Who waits for whom">{diagram}</Section>}
      <div class="columns">
        <div class="stack">
          {selects.length > 0 && <Section title="Selects">{selects.map((one) => code(one, why))}</Section>}
          <Journal state={state} />
          <History state={state} />
        </div>
        <div class="stack">
          <Section title="Facts">
            <dl>{facts(state)}</dl>
          </Section>
          {values(state)}
        </div>
      </div>
    </>
  );
}

function code({ ID, Cases, Result }: SelectOut, why?: WhyOut) {
  const notes = Cases.map((_, n) => {
    if (Result) return n !== Result.Case ? "withdrawn" : Result.Op === 1 ? `has ${excerpt(Result.Data)}` : "has fired";
    const { At, Routine, Place = "?", Of } = why?.Waits.find(({ Select, Case }) => Select === ID && Case === n) ?? {};
    if (At) return ["in ", <Countdown at={At} />];
    return Routine ? "always listens here" : Of && (Of === 1 ? "alone in line" : `${Place} of ${number(Of)} in line`);
  });
  return <SelectCode id={ID} cases={Cases} won={Result?.Case} notes={notes} />;
}

function facts({ Status, Version, Priority, Callback, Labels = {}, CreatedAt, UpdatedAt }: StateOut) {
  const labels = Object.entries(Labels).map((pair) => pair.join("="));
  const links = labels[0] && labels.map((text) => <Link text={text} to={searchUrl("processes", text)} />);
  const times = { Created: moment(CreatedAt), Changed: moment(UpdatedAt) };
  const all = { Status, ...times, Version, Priority, Callback: Callback?.URI, Labels: links };
  return Object.entries(all).map(([name, fact]) => fact !== undefined && [<dt>{name}</dt>, <dd>{fact}</dd>]);
}

function values({ Vars: Variables, LastDetails, Data }: StateOut) {
  const data: unknown = Data;
  // Most of the data of an SDK process is bookkeeping, so it is folded.
  const parts = isProcessData(data)
    ? { ...(isDoneData(data) ? { Result: data.result } : { Input: data.input }), Data: { stored: data } }
    : { Data };
  return Object.entries({ Variables, "Last heartbeat": LastDetails, ...parts })
    .filter(([, value]) => value != null)
    .map(([title, value]) => (
      <Section key={title} title={title}>
        <div class="tree">
          <Tree value={value} />
        </div>
      </Section>
    ));
}
