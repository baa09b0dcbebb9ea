/** What a person can do to runs. */
import { runPath } from "../../protocol/paths.js";
import type { AgainOut, RecordOut, RetryOut, RunOut, RunSummaryOut } from "../../protocol/runs.js";
import { inboxesOf } from "../../protocol/waiting.js";
import { unless } from "../../sdk/values/errors.js";
import { readJson } from "../data/json.js";
import { runUrl } from "../data/route.js";
import { hasEnded } from "../data/run.js";
import { mayWrite, post, requester } from "../data/session.js";
import { resume } from "../parts/actions.js";
import { Buttons, type Action } from "../parts/buttons.js";
import { question, showError, toast } from "../parts/dialog.js";
import { Button } from "../parts/page.js";
import { Table, type Columns } from "../parts/table.js";
import { nameOf } from "./words.js";

const ending = (verb: string, effect: string): Action<RunSummaryOut> => ({
  effect,
  asks: true,
  fields: { "Reason (optional)": "" },
  fits: (run) => !hasEnded(run),
  run: ({ ID }, reason) => post(`${runPath(ID)}/${verb}`, { Reason: reason || "in the console" }),
});

const steering = {
  Resume: resume,
  Cancel: ending("cancel", "The code is told to stop, and can undo its work."),
  Terminate: ending("terminate", "The run ends at once. No code runs, so nothing is undone. Its callers get an error."),
};

/** The nodes cannot read the journal behind a codec. */
export const mayRetry = ({ ID, Status, Problem, Codec }: RunSummaryOut) =>
  (Status === "failed" || Problem?.Code === "owed") && !Codec && mayWrite(ID);
export const mayFork = ({ Type, Activity, Codec }: RunSummaryOut) => !Activity && !Codec && mayWrite(`${Type}/`);

export const markedActions: Record<string, Action<RunSummaryOut>> = {
  Retry: {
    effect: "Each run goes on where it failed.",
    fits: mayRetry,
    // The retry of a parent may have retried this run already.
    run: ({ ID }) => post(`${runPath(ID)}/retry`, {}).catch(unless("not_failed")),
  },
  ...steering,
};

export const RunButtons = ({ run }: { run: RunOut }) => (
  <>
    {!hasEnded(run) && mayWrite(run.ID) && <Button text="Tell…" run={() => askToTell(run)} />}
    {mayRetry(run) && <Button text="Retry…" look="main" run={() => askToRetry(run)} />}
    <Buttons actions={steering} item={run} />
    {mayFork(run) && <Button text="Fork…" run={() => askToFork(run)} />}
  </>
);

function valueOf(text: string): unknown {
  try {
    return text.trim() === "" ? undefined : readJson(text);
  } catch {
    throw new Error('This is not valid JSON. A text needs quotes, as in "yes".');
  }
}

export function askToTell({ ID, Now }: RunOut, inbox = inboxesOf(ID, Now)[0]?.inbox ?? ""): void {
  async function run(Inbox: string, text: string) {
    await post(`${runPath(ID)}/tell`, { Inbox, Data: valueOf(text) });
    toast.set(`The message is in the inbox ${Inbox}.`);
  }
  const text = "The message stays in the inbox until the code reads it.";
  question.set({ title: `Tell ${ID}`, text, fields: { Inbox: inbox, "Value, as JSON": "true" }, run });
}

/** Shows the dry run first. */
export async function askToRetry({ ID }: RunOut, from?: RecordOut): Promise<void> {
  const retry = (DryRun: boolean) => post<RetryOut>(`${runPath(ID)}/retry`, { From: from?.Op, DryRun });
  const title = `Retry ${ID}${from ? ` from ${nameOf(from)}` : ""}`;
  const run = () => retry(false).then(() => toast.set("The run goes on."));
  await retry(true).then((plan) => question.set({ title, text: <Plan {...plan} />, run }), showError);
}

const againColumns: Columns<AgainOut> = {
  Run: ({ ID }) => ID,
  Work: (again) => nameOf(again),
  Keys: ({ Keys }) => Keys,
};

function Plan({ Again, MaybeAgain, Owed = [], Complete }: RetryOut) {
  const hasNewKeys = [...Again, ...MaybeAgain].some(({ Keys }) => Keys === "new");
  return (
    <div class="plan">
      {Owed.map((id) => (
        <p>A compensation of {id} has failed. The retry only finishes it, and the run ends with its first error.</p>
      ))}
      <h2>Runs again</h2>
      <Table columns={againColumns} items={Again} empty="No step or child. Only the code of the workflow runs again." />
      {MaybeAgain.length > 0 && [
        <h2>Runs again if the code did it because of the failure</h2>,
        <Table columns={againColumns} items={MaybeAgain} />,
      ]}
      {!Complete && <p>There is more than these lists show.</p>}
      <p>
        {hasNewKeys
          ? "With new idempotency keys, a receiver does the work a second time."
          : "With the same idempotency keys, a receiver can tell that it has done the work already."}
      </p>
    </div>
  );
}

export function askToFork({ ID, CodeVersion = "" }: RunOut, from?: RecordOut): void {
  async function run(id: string, version: string) {
    const body = { ID: id.trim() || undefined, From: from?.Op, CodeVersion: version.trim() || undefined };
    location.assign(runUrl((await post<{ ID: string }>(`${runPath(ID)}/fork`, body)).ID));
  }
  const start = from
    ? `keeps the results before ${nameOf(from)}, and goes on from there`
    : "begins with the same input";
  question.set({
    title: `Fork ${ID}`,
    text: `A new run ${start}. Its steps get new idempotency keys. This run does not change.`,
    fields: { "ID of the new run (optional)": "", "Version of the code": CodeVersion },
    run,
  });
}

export function askToStart(type: string): void {
  async function run(id: string, text: string) {
    await requester.send("PUT", runPath(id.trim()), {}, { body: { Input: valueOf(text) } });
    location.assign(runUrl(id.trim()));
  }
  const text = "The ID is the name of the workflow and a key of your choice, such as order/17.";
  question.set({ title: "Start a run", text, fields: { ID: type && `${type}/`, "Input, as JSON": "" }, run });
}
