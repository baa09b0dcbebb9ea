/** What a person can do to runs. */
import { askWaitMs } from "../../runs/format/ask.ts";
import { requestNameIn } from "../../protocol/names.ts";
import { pageMax, runPath } from "../../protocol/http/paths.ts";
import type { AnsweredOut, BriefOut, RunOut, RunSummaryOut, TimelineOut } from "../../protocol/http/runs.ts";
import { interruptionSentence } from "../../runs/views/change-text.ts";
import { inboxesOf } from "../../runs/views/waiting.ts";
import { ignoring } from "../../sdk/values/errors.ts";
import type { Change, Outlook, Sending } from "../data/change.ts";
import { valueOf } from "../data/json.ts";
import { runUrl } from "../data/route.ts";
import { hasEnded, withProblem } from "../data/run.ts";
import { mayWrite, readOnce, rights } from "../data/session.ts";
import { Buttons, type Action } from "../parts/buttons.tsx";
import { askToChange } from "../parts/change.tsx";
import { Tree } from "../parts/code.tsx";
import { Button } from "../parts/page.tsx";
import { askToFork, askToResume, askToRetry, markedRepair, mayRetry } from "./repairs.tsx";

/** Checks that the run is still the open run that the page has shown. `warningOf` adds what the change would disturb. */
function whileOpen(
  { ID, CreatedAt }: RunSummaryOut,
  warningOf?: (run: RunOut) => Promise<string | undefined>,
): Omit<Change, "send"> {
  async function look(): Promise<Outlook> {
    const run = await readOnce<RunOut>(runPath(ID), {}).catch(ignoring("not_found"));
    if (run === undefined) return { facts: "", refusal: `${ID} was deleted.`, isNeedless: true };
    if (hasEnded(run)) return { facts: "", refusal: `${ID} has ended: it is ${run.Status}.`, isNeedless: true };
    const other = run.CreatedAt !== CreatedAt && `The run that you have seen is gone. A new run has the ID ${ID}.`;
    const facts = [other, await warningOf?.(run)].filter(Boolean).join(" ");
    return { facts, ...(facts !== "" && { shown: <p class="bad">{facts}</p> }) };
  }
  return { seen: { facts: "" }, look, changed: "The run is now different. Read it, and confirm again." };
}

async function interruptionOf({ ID, Codec }: RunOut): Promise<string | undefined> {
  if (Codec) return undefined;
  const query = { order: "newest", limit: pageMax, values: "none" };
  return interruptionSentence(ID, (await readOnce<TimelineOut>(`${runPath(ID)}/timeline`, query)).Records);
}

const ending = (verb: "cancel" | "terminate", effect: string): Action<RunSummaryOut> => ({
  effect,
  asks: true,
  fields: { "Reason (optional)": "" },
  fits: (run) => !hasEnded(run),
  changeOf: (run) => ({
    ...whileOpen(run, verb === "terminate" ? interruptionOf : undefined),
    async send({ values: [reason], request }) {
      const { ID } = run;
      const body = { Reason: reason || "in the console" };
      const { Changed, Repeated } = await request<BriefOut>("POST", `${runPath(ID)}/${verb}?brief=true`, body);
      // The node does not say whose request has terminated a run, and the look has found it open.
      if (verb === "terminate") return { outcome: `${ID} is terminated.`, isChanged: true };
      const isChanged = Changed || Repeated === true;
      const outcome = isChanged ? `${ID} is being cancelled.` : `${ID} was stopping already.`;
      return { outcome: await withProblem(ID, outcome), isChanged };
    },
  }),
});

export const endings = {
  Cancel: ending("cancel", "The code is told to stop, and can compensate its work."),
  Terminate: ending(
    "terminate",
    "The run ends at once. No code runs, so nothing is compensated. Its callers get an error.",
  ),
};

export const maySignal = (id: string) => mayWrite(id) || !!rights.get()?.Signal?.some((start) => id.startsWith(start));

export const mayFork = ({ Type, Activity, Codec }: RunSummaryOut) => !Activity && !Codec && mayWrite(`${Type}/`);

const isPaused = ({ Status }: RunSummaryOut) => Status === "paused";

export const markedActions: Record<string, Action<RunSummaryOut>> = {
  Retry: { effect: "Each run goes on where it failed.", fits: mayRetry, changeOf: markedRepair("retry") },
  Resume: { effect: "Work goes on.", fits: isPaused, changeOf: markedRepair("resume") },
  ...endings,
};

export const RunButtons = ({ run }: { run: RunOut }) => (
  <>
    {!hasEnded(run) && maySignal(run.ID) && <Button text="Tell…" run={() => askToTell(run)} />}
    {requestsOf(run)[0] && maySignal(run.ID) && <Button text="Ask…" run={() => askToRequest(run)} />}
    {mayRetry(run) && <Button text="Retry…" look="main" run={() => askToRetry(run)} />}
    {isPaused(run) && mayWrite(run.ID) && <Button text="Resume…" run={() => askToResume(run)} />}
    <Buttons actions={endings} item={run} />
    {mayFork(run) && <Button text="Fork…" run={() => askToFork(run)} />}
  </>
);

export function askToTell(run: RunOut, inbox = inboxesOf(run.ID, run.Now)[0]?.inbox ?? ""): void {
  async function send({ values: [Inbox, text = ""], request }: Sending) {
    if (!Inbox) throw new Error("Name the inbox.");
    await request("POST", `${runPath(run.ID)}/tell`, { Inbox, Data: valueOf(text) });
    return `The signal is in the inbox ${Inbox}.`;
  }
  const text = "The signal stays in the inbox until the code reads it.";
  const fields = { Inbox: inbox, "Value, as JSON": "true" };
  askToChange({ title: `Tell ${run.ID}`, text, fields, ...whileOpen(run), send });
}

function requestsOf({ Now }: RunOut): string[] {
  const received = Now.flatMap(({ Cases = [] }) => Cases).filter(({ Op }) => Op === "recv");
  return received.flatMap(({ Chan, Inbox }) => requestNameIn(Chan, [Inbox]) ?? []);
}

export function askToRequest(run: RunOut, name = requestsOf(run)[0] ?? ""): void {
  async function send({ values: [Name, text = ""], request }: Sending) {
    const body = { Name, Data: valueOf(text) };
    const { Data } = await request<AnsweredOut>("POST", `${runPath(run.ID)}/ask`, body, askWaitMs);
    return { title: `The reply to ${Name}`, text: <Tree value={Data} /> };
  }
  const text = `It waits for: ${requestsOf(run).join(", ")}.`;
  const fields = { Request: name, "Value, as JSON": "null" };
  askToChange({ title: `Ask ${run.ID}`, text, fields, ...whileOpen(run), send });
}

export function askToStart(type: string): void {
  const text = "The ID is the name of the workflow and a key of your choice, such as order/17.";
  async function send({ values: [typed = "", input = ""], request }: Sending) {
    const id = typed.trim();
    if (!/^[^/]+\/./.test(id)) throw new Error(text);
    const { Changed } = await request<BriefOut>("PUT", `${runPath(id)}?brief=true`, { Input: valueOf(input) });
    location.assign(runUrl(id));
    return Changed ? withProblem(id, `${id} has started.`) : `${id} exists already, so nothing has started.`;
  }
  askToChange({ title: "Start a run", text, fields: { ID: type && `${type}/`, "Input, as JSON": "" }, send });
}
