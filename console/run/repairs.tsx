/** The repairs of a run. Each shows its dry run first. */
import { runPath } from "../../protocol/paths.js";
import type { RecordOut, RetryOut, RunOut, RunSummaryOut } from "../../protocol/runs.js";
import { randomHex } from "../../sdk/client/request.js";
import { ignoring, isSlctError } from "../../sdk/values/errors.js";
import { valueOf } from "../data/json.js";
import { runUrl } from "../data/route.js";
import { mayWrite, post } from "../data/session.js";
import type { Preview } from "../parts/buttons.js";
import { toast, type Question } from "../parts/dialog.js";
import { Button } from "../parts/page.js";
import { askWithPlan, Plan, planChanged } from "./plan.js";
import { nameOf } from "./words.js";

/** The nodes cannot read the journal behind a codec. */
export const mayRetry = ({ ID, Status, Problem, Codec }: RunSummaryOut) =>
  (Status === "failed" || Problem?.Code === "owed") && !Codec && mayWrite(ID);

/** @param of the run that has the record: `run` itself, or an unfolded child */
export function repairButtons(run: RunOut, of: string, record: RecordOut) {
  const { Op, Kind, Name = "", Status, Past, Problem } = record;
  if (Past || run.Codec || !mayWrite(of)) return [];
  const isOwn = of === run.ID;
  const isOperation = /^\d/.test(Op);
  const isOpen = ["running", "retrying", "waiting"].includes(Status);
  // An activity is named `queue.activity`.
  const isWork = Kind === "step" || (Kind === "call" && Name.includes("."));
  const offers = {
    "Try now":
      Status === "retrying" &&
      (() => ask(of, "retry", { title: `Try the failing steps of ${of} now`, body: { Now: true } })),
    Settle: isWork && (isOpen || (Status === "failed" && isOwn && mayRetry(run))) && (() => askToSettle(of, record)),
    Resume: isOwn && run.Status === "paused" && (isOpen || Problem) && (() => askToResume(run)),
    "Retry from here": isOwn && isOperation && mayRetry(run) && (() => askToRetry(run, record)),
    "Reset to here": isOwn && !run.Activity && (isOperation || Kind === "start") && (() => askToReset(run, record)),
  };
  return Object.entries(offers).map(([text, open]) => open && <Button text={`${text}…`} run={open} />);
}

export const askToRetry = ({ ID }: RunOut, from?: RecordOut) =>
  ask(ID, "retry", {
    title: `Retry ${ID}${from ? ` from ${nameOf(from)}` : ""}`,
    body: { From: from?.Op },
    fields: dropField,
    read: (drops) => ({ DropSignals: flagOf(drops) }),
  });

export const askToResume = ({ ID }: RunOut) => ask(ID, "resume", { title: `Resume ${ID}` });

/** What a repair would do to a marked row of a list, and the repair that does just that. It cannot be forced. */
export async function previewOf({ ID }: RunSummaryOut, verb: "retry" | "resume"): Promise<Preview> {
  const path = `${runPath(ID)}/${verb}`;
  try {
    const plan = await post<RetryOut>(path, { DryRun: true });
    // The retry of a parent may have retried this run already.
    const run = () => post(path, { IfPlan: plan.Plan }).catch(ignoring("not_failed")).catch(inOwnWords);
    return { shown: [<h2>{ID}</h2>, <Plan {...plan} />], run };
  } catch (error) {
    const { message } = error as Error;
    const shown = [<h2>{ID}</h2>, <p role="alert">{message}</p>];
    return { shown, run: () => Promise.reject(new Error(message)) };
  }
}

function inOwnWords(error: unknown): never {
  throw isSlctError(error, "plan_changed") ? new Error(planChanged) : error;
}

const askToSettle = (id: string, step: RecordOut) =>
  ask(id, "settle", {
    title: `Settle ${nameOf(step)} of ${id}`,
    body: { Step: step.Op },
    fields: { "It returns, as JSON": "null", "Or it fails with this message": "" },
    read: (value, error) => ({ Value: valueOf(value), Error: error || undefined }),
  });

const askToReset = ({ ID, CodeVersion = "" }: RunOut, to: RecordOut) =>
  ask(ID, "reset", {
    title: `Reset ${ID} to ${nameOf(to)}`,
    body: { From: to.Op },
    fields: { "Version of the code": CodeVersion, ...dropField },
    read: (version, drops) => ({ CodeVersion: version.trim() || undefined, DropSignals: flagOf(drops) }),
  });

export function askToFork({ ID, CodeVersion = "" }: RunOut, from?: RecordOut): Promise<void> {
  const path = `${runPath(ID)}/fork`;
  // The dry run and the fork must name the same run.
  const key = randomHex(16);
  const start = from
    ? `keeps the results before ${nameOf(from)}, and goes on from there`
    : "begins with the same input";
  return askWithPlan({
    title: `Fork ${ID}`,
    text: `A new run ${start}. This run does not change.`,
    fields: { "ID of the new run (optional)": "", "Version of the code": CodeVersion },
    read: (id, version) => ({ ID: id.trim() || key, From: from?.Op, CodeVersion: version.trim() || undefined }),
    preview: (body) => post(`${path}/preview`, body),
    apply: async (body) => location.assign(runUrl((await post<RunOut>(path, body)).ID)),
  });
}

const dropField = { "Drop the signals that it has read in the repeated part": false } as const;
/** A flag is sent only if it is set. */
const flagOf = (checked: string) => checked === "true" || undefined;

/** `read` turns the values of the fields into a further part of the body. */
type Repair = Pick<Question, "title" | "fields"> & { body?: object; read?: (...values: string[]) => object };

function ask(id: string, verb: string, { title, body, fields, read }: Repair): Promise<void> {
  const path = `${runPath(id)}/${verb}`;
  return askWithPlan({
    title,
    fields: { ...fields, "Reason (optional)": "" },
    read: (...values) => ({ ...body, ...read?.(...values), Reason: values.at(-1) || undefined }),
    preview: (whole) => post(path, { ...whole, DryRun: true }),
    apply: (whole) => post(path, whole).then(() => toast.set("The run goes on.")),
  });
}
