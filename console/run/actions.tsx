/** What a person can do to runs. */
import { askWaitMs } from "../../runs/format/ask.js";
import { requestNameIn } from "../../protocol/names.js";
import { runPath } from "../../protocol/paths.js";
import type { AnsweredOut, RunOut, RunSummaryOut } from "../../protocol/runs.js";
import { inboxesOf } from "../../runs/views/waiting.js";
import { valueOf } from "../data/json.js";
import { runUrl } from "../data/route.js";
import { hasEnded } from "../data/run.js";
import { mayWrite, post, requester } from "../data/session.js";
import { resume } from "../parts/actions.js";
import { Buttons, type Action, type MarkedAction } from "../parts/buttons.js";
import { Tree } from "../parts/code.js";
import { question, toast } from "../parts/dialog.js";
import { Button } from "../parts/page.js";
import { askToFork, askToResume, askToRetry, mayRetry, previewOf } from "./repairs.js";

const ending = (verb: string, effect: string): Action<RunSummaryOut> => ({
  effect,
  asks: true,
  fields: { "Reason (optional)": "" },
  fits: (run) => !hasEnded(run),
  run: ({ ID }, reason) => post(`${runPath(ID)}/${verb}`, { Reason: reason || "in the console" }),
});

const endings = {
  Cancel: ending("cancel", "The code is told to stop, and can compensate its work."),
  Terminate: ending(
    "terminate",
    "The run ends at once. No code runs, so nothing is compensated. Its callers get an error.",
  ),
};

export const mayFork = ({ Type, Activity, Codec }: RunSummaryOut) => !Activity && !Codec && mayWrite(`${Type}/`);

export const markedActions: Record<string, MarkedAction<RunSummaryOut>> = {
  Retry: {
    effect: "Each run goes on where it failed.",
    preview: (run) => previewOf(run, "retry"),
    fits: mayRetry,
  },
  Resume: {
    effect: resume.effect,
    fits: resume.fits,
    preview: (run) => previewOf(run, "resume"),
  },
  ...endings,
};

export const RunButtons = ({ run }: { run: RunOut }) => (
  <>
    {!hasEnded(run) && mayWrite(run.ID) && <Button text="Tell…" run={() => askToTell(run)} />}
    {requestsOf(run)[0] && mayWrite(run.ID) && <Button text="Ask…" run={() => askToRequest(run)} />}
    {mayRetry(run) && <Button text="Retry…" look="main" run={() => askToRetry(run)} />}
    {resume.fits(run) && mayWrite(run.ID) && <Button text="Resume…" run={() => askToResume(run)} />}
    <Buttons actions={endings} item={run} />
    {mayFork(run) && <Button text="Fork…" run={() => askToFork(run)} />}
  </>
);

export function askToTell({ ID, Now }: RunOut, inbox = inboxesOf(ID, Now)[0]?.inbox ?? ""): void {
  async function run(Inbox: string, text: string) {
    await post(`${runPath(ID)}/tell`, { Inbox, Data: valueOf(text) });
    toast.set(`The signal is in the inbox ${Inbox}.`);
  }
  const text = "The signal stays in the inbox until the code reads it.";
  question.set({ title: `Tell ${ID}`, text, fields: { Inbox: inbox, "Value, as JSON": "true" }, run });
}

function requestsOf({ Now }: RunOut): string[] {
  const received = Now.flatMap(({ Cases = [] }) => Cases).filter(({ Op }) => Op === "recv");
  return received.flatMap(({ Chan, Inbox }) => requestNameIn(Chan, [Inbox]) ?? []);
}

function askToRequest(asked: RunOut): void {
  async function run(Name: string, text: string) {
    const { Data } = await post<AnsweredOut>(`${runPath(asked.ID)}/ask`, { Name, Data: valueOf(text) }, askWaitMs);
    question.set({ title: `The reply to ${Name}`, text: <Tree value={Data} /> });
  }
  const fields = { Request: requestsOf(asked)[0] ?? "", "Value, as JSON": "null" };
  question.set({ title: `Ask ${asked.ID}`, text: `It waits for: ${requestsOf(asked).join(", ")}.`, fields, run });
}

export function askToStart(type: string): void {
  async function run(id: string, text: string) {
    await requester.send("PUT", runPath(id.trim()), {}, { body: { Input: valueOf(text) } });
    location.assign(runUrl(id.trim()));
  }
  const text = "The ID is the name of the workflow and a key of your choice, such as order/17.";
  question.set({ title: "Start a run", text, fields: { ID: type && `${type}/`, "Input, as JSON": "" }, run });
}
