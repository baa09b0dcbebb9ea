/** One state as the node stores it: why it waits, its selects, its history and its values. */
import { caseOps } from "../../protocol/http/case-ops.ts";
import { isRunData } from "../../runs/format/format.ts";
import { statePath } from "../../protocol/http/paths.ts";
import type { SelectOut, StateOut } from "../../protocol/http/responses.ts";
import { cancelSelect } from "../../protocol/frozen/names.ts";
import type { WhyOut } from "../../protocol/http/inspection.ts";
import { excerpt } from "../data/json.ts";
import { pace, useLive } from "../data/live.ts";
import { runUrl, searchUrl } from "../data/route.ts";
import { stateActions } from "../parts/actions.tsx";
import { Buttons } from "../parts/buttons.tsx";
import { SelectCode, Values } from "../parts/code.tsx";
import { chainOf, Diagram } from "../parts/diagram.tsx";
import { Icon } from "../parts/icon.tsx";
import { Facts, Head, Link, Progress, Section } from "../parts/page.tsx";
import { count, Countdown, moment, number } from "../parts/time.tsx";
import { History } from "./history.tsx";
import { Why } from "./why.tsx";

export function StateView({ name }: { name: string }) {
  const live = useLive((get) => get<StateOut>(statePath(name)), pace.quick);
  const { data: state, error } = live;
  if (error?.code === "not_found")
    return <Head title={name} text="No state has this name. It has not begun, or was deleted." />;
  return (
    <>
      <Head title={[state && <Icon of={state.Status} spoken />, name]}>
        {isRunData(state?.Data) && <Link text="Open the run" to={runUrl(name)} look="button" />}
        {state && <Buttons actions={stateActions} item={state} />}
      </Head>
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
          <History state={state} />
        </div>
        <div class="stack">
          <Section title="Facts">{facts(state)}</Section>
          {values(state)}
        </div>
      </div>
    </>
  );
}

function code({ ID, Cases, Result }: SelectOut, why?: WhyOut) {
  const notes = Cases.map((_, n) => {
    if (Result && n !== Result.Case) return "withdrawn";
    if (Result) return Result.Op === caseOps.recv ? `has ${excerpt(Result.Data)}` : "has fired";
    const { At, Routine, Place = "?", Of } = why?.Waits.find(({ Select, Case }) => Select === ID && Case === n) ?? {};
    if (At) return ["in ", <Countdown at={At} />];
    return Routine ? "always listens here" : Of && (Of === 1 ? "alone in line" : `${Place} of ${number(Of)} in line`);
  });
  return <SelectCode id={ID} cases={Cases} won={Result?.Case} notes={notes} />;
}

function facts({ Status, Version, Priority, Callback, Labels = {}, CreatedAt, UpdatedAt, JournalLength }: StateOut) {
  const labels = Object.entries(Labels).map((pair) => pair.join("="));
  const links = labels[0] && labels.map((text) => <Link text={text} to={searchUrl("states", text)} />);
  const times = { Created: moment(CreatedAt), Changed: moment(UpdatedAt) };
  const all = {
    Status,
    ...times,
    Version,
    Priority,
    Journal: JournalLength ? count(JournalLength, "entry", "entries") : undefined,
    Callback: Callback?.URI,
    Labels: links,
  };
  return <Facts of={all} />;
}

function values({ Vars: Variables, LastDetails, Data }: StateOut) {
  // The data of a run has the seed of its secret IDs, so it is folded.
  const data: unknown = isRunData(Data) ? { stored: Data } : (Data ?? undefined);
  return <Values of={{ Variables, "Last heartbeat": LastDetails, Data: data }} />;
}
