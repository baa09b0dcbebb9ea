/** The repairs of a run. Each shows its dry run first, and asks for a reason. */
import { runPath } from "../../protocol/paths.js";
import type { AgainOut, RecordOut, RetryOut, RunOut, RunSummaryOut } from "../../protocol/runs.js";
import { valueOf } from "../data/json.js";
import { mayWrite, post } from "../data/session.js";
import { question, showError, toast, type Question } from "../parts/dialog.js";
import { Button } from "../parts/page.js";
import { Table, type Columns } from "../parts/table.js";
import { count } from "../parts/time.js";
import { nameOf } from "./words.js";

/** The nodes cannot read the journal behind a codec. */
export const mayRetry = ({ ID, Status, Problem, Codec }: RunSummaryOut) =>
  (Status === "failed" || Problem?.Code === "owed") && !Codec && mayWrite(ID);

/** @param of the run that has the record: `run` itself, or an unfolded child */
export function repairButtons(run: RunOut, of: string, record: RecordOut) {
  const { Op, Kind, Name = "", Status, Past, Problem } = record;
  if (Past || run.Codec || !mayWrite(of)) return [];
  const [isOwn, isOperation] = [of === run.ID, /^\d/.test(Op)];
  const isOpen = ["running", "retrying", "waiting"].includes(Status);
  // An activity is named `queue.activity`.
  const isWork = Kind === "step" || (Kind === "call" && Name.includes("."));
  const offers = {
    "Try now":
      Status === "retrying" &&
      (() => ask(of, "retry", { title: `Try the failing steps of ${of} now`, body: { Now: true } })),
    Settle: isWork && (isOpen || (Status === "failed" && isOwn && mayRetry(run))) && (() => askToSettle(of, record)),
    Resume:
      isOwn && run.Status === "paused" && (isOpen || Problem) && (() => ask(of, "resume", { title: `Resume ${of}` })),
    "Retry from here": isOwn && isOperation && mayRetry(run) && (() => askToRetry(run, record)),
    "Reset to here": isOwn && !run.Activity && (isOperation || Kind === "start") && (() => askToReset(run, record)),
  };
  return Object.entries(offers).map(([text, open]) => open && <Button text={`${text}…`} run={open} />);
}

export const askToRetry = ({ ID }: RunOut, from?: RecordOut) =>
  ask(ID, "retry", { title: `Retry ${ID}${from ? ` from ${nameOf(from)}` : ""}`, body: { From: from?.Op } });

const askToSettle = (id: string, step: RecordOut) =>
  ask(id, "settle", {
    title: `Settle ${nameOf(step)} of ${id}`,
    body: { Step: step.Op, Value: null },
    fields: { "It returns, as JSON": "null", "Or it fails with this message": "" },
    read: (value, error) => ({ Value: valueOf(value), Error: error || undefined }),
  });

const askToReset = ({ ID, CodeVersion = "" }: RunOut, to: RecordOut) =>
  ask(ID, "reset", {
    title: `Reset ${ID} to ${nameOf(to)}`,
    body: { From: to.Op },
    fields: { "Version of the code": CodeVersion, "Drop the signals that it has read since": false },
    read: (version, drops) => ({ CodeVersion: version.trim() || undefined, DropSignals: drops === "true" }),
  });

/** `read` turns the values of the fields into a further part of the body. */
type Repair = Pick<Question, "title" | "fields"> & { body?: object; read?: (...values: string[]) => object };

async function ask(id: string, verb: string, { title, body, fields: own, read }: Repair): Promise<void> {
  const send = (more: object) => post<RetryOut>(`${runPath(id)}/${verb}`, { ...body, ...more });
  const fields = { ...own, "Reason (optional)": "" };
  const run = (...values: string[]) =>
    send({ ...read?.(...values), Reason: values.at(-1) || undefined }).then(() => toast.set("The run goes on."));
  await send({ DryRun: true }).then(
    (plan) => question.set({ title, text: <Plan {...plan} />, fields, run }),
    showError,
  );
}

const againColumns: Columns<AgainOut> = {
  Run: ({ ID }) => ID,
  Work: (again) => nameOf(again),
  Keys: ({ Keys }) => Keys,
};

function Plan({ Again, MaybeAgain, Owed = [], Cancelled = [], Signals = 0, Warnings = [], Complete }: RetryOut) {
  const hasNewKeys = [...Again, ...MaybeAgain].some(({ Keys }) => Keys === "new");
  return (
    <div class="plan">
      {Owed.map((id) => (
        <p>A compensation of {id} has failed. The retry only finishes it, and the run ends with its first error.</p>
      ))}
      {Warnings.map((warning) => (
        <p>{warning}</p>
      ))}
      <h2>Runs again</h2>
      <Table columns={againColumns} items={Again} empty="No step or child. Only the code of the workflow runs again." />
      {MaybeAgain.length > 0 && [
        <h2>Runs again if the code did it because of the failure</h2>,
        <Table columns={againColumns} items={MaybeAgain} />,
      ]}
      {Cancelled[0] && <p>These children are cancelled: {Cancelled.join(", ")}.</p>}
      {Signals > 0 && <p>The run gets {count(Signals, "signal")} again.</p>}
      {!Complete && <p>There is more than these lists show.</p>}
      <p hidden={Again.length + MaybeAgain.length === 0}>
        {hasNewKeys
          ? "With new idempotency keys, a receiver does the work a second time."
          : "With the same idempotency keys, a receiver can tell that it has done the work already."}
      </p>
    </div>
  );
}
