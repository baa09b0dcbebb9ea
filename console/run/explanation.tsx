/** Draws the explanation of a run or a state: its sentences, and its actions as buttons and links. */
import type { ComponentChild } from "preact";
import type { Explanation } from "../../runs/views/explanation.ts";
import type { WaitOut, WhyOut } from "../../protocol/http/inspection.ts";
import { runPath } from "../../protocol/http/paths.ts";
import type { Phrase, Time } from "../../runs/views/phrase.ts";
import type { RunOut, RunsOut } from "../../protocol/http/runs.ts";
import type { Situation, Surroundings } from "../../runs/views/situation.ts";
import { readSurroundings } from "../../sdk/client/runs/blockers.ts";
import { pace, useLive, type Get } from "../data/live.ts";
import { runOrStateUrl, runsUrl, runUrl } from "../data/route.ts";
import { mayWrite, post, readOnce } from "../data/session.ts";
import { askToReceive, askToSend } from "../parts/actions.tsx";
import { askFor } from "../parts/buttons.tsx";
import { showError } from "../parts/dialog.tsx";
import { Channel, Nobody, Party, StateLink, WaitLine } from "../parts/names.tsx";
import { Button, Link } from "../parts/page.tsx";
import { Age, Countdown, moment, timeSpan } from "../parts/time.tsx";
import { askToRequest, askToTell, endings, maySignal } from "./actions.tsx";
import { adviceOf, controlsOf, repairControlsOf, type Control, type RunChange } from "./controls.ts";
import { askToRepair, askToResume, askToRetry } from "./repairs.tsx";
import { Trace } from "./trace.tsx";

const partnersMax = 4;
const evidence = {
  process: "belongs to",
  holder: "given to",
  earlier: "served before by",
  owner: "owned by",
  name: "named after",
  similar: "similar ones served by",
} as const;

/** The same reads as those of `slct run why`. A run that has ended keeps its surroundings. */
export function useSurroundings(situation: Situation): Surroundings {
  const { why, run } = situation;
  const refused = () => undefined;
  const facts = JSON.stringify([
    why?.Status,
    why?.Links.map(({ For }) => For),
    run?.Status,
    run?.Problem?.Code,
    run?.Limit?.Holders,
  ]);
  async function load(get: Get, last?: Surroundings & { facts: string }) {
    if (last && run?.EndedAt !== undefined) return last;
    const around = await readSurroundings(situation, {
      getRun: (id) => get<RunOut>(runPath(id)).catch(refused),
      listRuns: (filter) => get<RunsOut>("/run", filter).catch(refused),
      previewRetry: async (id) =>
        mayWrite(id) ? post<object>(`${runPath(id)}/retry`, { DryRun: true, Force: true }).catch(refused) : undefined,
    });
    return { ...around, facts };
  }
  const { data } = useLive(load, pace.steady, facts);
  return data?.facts === facts ? data : {};
}

/** `run` is absent on the page of a state. */
export function Explained({ id, run, explanation }: { id: string; run?: RunOut; explanation: Explanation }) {
  const { sentence, trace, notes, lastError, blockers, hint, actions, repairs } = explanation;
  const page = { id, isRun: run !== undefined, mayWrite, maySignal };
  const advice = [...adviceOf(actions), ...(hint === undefined ? [] : [hint])];
  return (
    <div class="explained">
      <div>
        <p class="lead">{words(sentence)}</p>
        {notes.map((note) => (
          <p>{words(note)}</p>
        ))}
        <Trace lines={trace} />
        {lastError && <code class="bad">{lastError}</code>}
        {blockers.map((blocker) => (
          <div class="blocker">
            <p class={blocker.hasProblem ? "bad" : ""}>
              <StateLink id={blocker.id} to={runUrl(blocker.id)} />
              {words(blocker.predicate)}
            </p>
            <Trace lines={blocker.trace} />
          </div>
        ))}
        {advice[0] && <p class="soft">{advice.join(" ")}</p>}
      </div>
      <div class="row advice">
        {repairControlsOf(repairs, page).map((one) => (
          <p class="row soft">{[one.preface, drawn(one, run)]}</p>
        ))}
        {controlsOf(actions, page).map((one) => drawn(one, run))}
      </div>
    </div>
  );
}

function words(phrase: Phrase): ComponentChild[] {
  return phrase.map((part) => (typeof part === "string" ? part : time(part)));
}

function time(part: Time): ComponentChild {
  switch (part.kind) {
    case "age":
      return <Age at={part.sinceMs} />;
    case "countdown":
      return <Countdown at={part.untilMs} />;
    case "duration":
      return timeSpan(part.ms);
  }
}

const dialogs: Record<RunChange, (run: RunOut) => void> = {
  Retry: (run) => askToRetry(run),
  Resume: askToResume,
  Cancel: (run) => askFor("Cancel", endings.Cancel, run),
  Terminate: (run) => askFor("Terminate", endings.Terminate, run),
};

function drawn(control: Control, run: RunOut | undefined): ComponentChild {
  const { text } = control;
  const withRun = (id: string, open: (run: RunOut) => void) => () =>
    id === run?.ID ? open(run) : readOnce<RunOut>(runPath(id), {}).then(open, showError);
  switch (control.kind) {
    case "change":
      return <Button text={text} run={withRun(control.id, dialogs[control.change])} />;
    case "repair":
      return <Button text={text} run={withRun(control.repair.id, (one) => askToRepair(one, control.repair))} />;
    case "ask":
      return <Button text={text} look="main" run={withRun(control.id, (one) => askToRequest(one, control.name))} />;
    case "tell":
      return run && <Button text={text} look="main" run={() => askToTell(run, control.inbox)} />;
    case "send":
      return <Button text={text} look="main" run={() => askToSend(control.chan)} />;
    case "receive":
      return <Button text={text} run={() => askToReceive(control.chan)} />;
    case "open":
      return <Link text={text} to={runOrStateUrl(control.id)} look="button" />;
    case "retrying":
      return <Link text={text} to={runsUrl({ type: control.type, status: "retrying" })} look="button" />;
    case "workers":
    case "limits":
      return <Link text={text} to={`#/${control.kind}`} look="button" />;
  }
}

/** A wait at a plain channel, and who could serve it. */
export function waitLine(why: WhyOut, { Op, Chan, Partners }: WaitOut): ComponentChild {
  const [does, served] = Op === "recv" ? ["receives from", "sent by"] : ["sends to", "received by"];
  // A node forgets traffic when it restarts.
  const period = why.KnownSince > why.Since ? `since ${moment(why.KnownSince)}` : "so far";
  const others = Partners[0]
    ? [evidence[Partners[0].Because], Partners.slice(0, partnersMax).map((who) => <Party who={who} />)]
    : [served, <Nobody text={`nobody ${period}`} />];
  return <WaitLine parts={[<StateLink id={why.ID} status={why.Status} />, does, <Channel name={Chan} />, ...others]} />;
}
