/** The repairs of a run. Each shows its dry run first. */
import { runPath } from "../../protocol/http/paths.ts";
import type { BriefOut, RecordOut, RetryOut, RunOut, RunSummaryOut } from "../../protocol/http/runs.ts";
import type { RepairAdvice } from "../../runs/views/advice.ts";
import { resetSentence, settledSentence } from "../../runs/views/change-text.ts";
import { randomHex } from "../../sdk/client/http/request.ts";
import type { Sending } from "../data/change.ts";
import { valueOf } from "../data/json.ts";
import { runUrl } from "../data/route.ts";
import { withProblem } from "../data/run.ts";
import { mayWrite, post } from "../data/session.ts";
import type { Action } from "../parts/buttons.tsx";
import { askToChange, type Question } from "../parts/change.tsx";
import { Button } from "../parts/page.tsx";
import { planned } from "./plan.tsx";
import { nameOf } from "./words.ts";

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
    "Try now": Status === "retrying" && (() => askToTryNow(of)),
    Settle: isWork && (isOpen || (Status === "failed" && isOwn && mayRetry(run))) && (() => askToSettle(of, record)),
    Resume: isOwn && run.Status === "paused" && (isOpen || Problem) && (() => askToResume(run)),
    "Retry from here": isOwn && isOperation && mayRetry(run) && (() => askToRetry(run, record)),
    "Reset to here": isOwn && !run.Activity && (isOperation || Kind === "start") && (() => askToReset(run, record)),
  };
  return Object.entries(offers).map(([text, open]) => open && <Button text={`${text}…`} run={open} />);
}

export function askToRepair(run: RunOut, repair: RepairAdvice): void {
  const step = "step" in repair ? repair.step : "";
  const record = run.Now.find(({ Op }) => Op === step) ?? run.Now.find(({ Name }) => Name === step);
  const point: Point = record ?? { Op: step, Kind: "step", Name: `operation ${step}` };
  if (repair.kind === "tryNow") askToTryNow(run.ID);
  else if (repair.kind === "settle") askToSettle(run.ID, point);
  else askToReset(run, repair.kind === "reset" ? point : undefined);
}

type Point = Pick<RecordOut, "Op" | "Kind" | "Name">;

export const askToRetry = ({ ID }: RunSummaryOut, from?: RecordOut) =>
  ask(ID, "retry", {
    title: `Retry ${ID}${from ? ` from ${nameOf(from)}` : ""}`,
    fields: dropField,
    read: ([drops]) => ({ From: from?.Op, DropSignals: flagOf(drops) }),
    done: () => `${ID} is retried.`,
  });

const askToTryNow = (id: string) =>
  ask(id, "retry", {
    title: `Try the failing steps of ${id} now`,
    read: () => ({ Now: true }),
    done: () => `The next attempt of ${id} is due now.`,
  });

export const askToResume = ({ ID }: RunSummaryOut) =>
  ask(ID, "resume", {
    title: `Resume ${ID}`,
    done: ({ Resumed }) => `${ID} ${Resumed === false ? "was not paused" : "is resumed"}.`,
  });

/** The repair of a marked row. It cannot be forced, because each run has its own risk. */
export function markedRepair(verb: "retry" | "resume"): Action<RunSummaryOut>["changeOf"] {
  return ({ ID }) => ({
    ...planned(() => post(`${runPath(ID)}/${verb}`, { DryRun: true }), { mayForce: false }),
    async send({ request }) {
      const { Resumed } = await request<RetryOut>("POST", `${runPath(ID)}/${verb}`, {});
      return { outcome: "", isChanged: Resumed !== false };
    },
  });
}

const askToSettle = (id: string, step: Point) =>
  ask(id, "settle", {
    title: `Settle ${nameOf(step)} of ${id}`,
    fields: { "It returns, as JSON": "null", "Or it fails with this message": "" },
    read: ([value = "", error]) => ({ Step: step.Op, Value: valueOf(value), Error: error || undefined }),
    done: settledSentence,
  });

/** @param to undefined if the user names the step */
function askToReset({ ID, CodeVersion = "" }: RunOut, to: Point | undefined): void {
  const versionIn = ([version]: readonly string[]) => version?.trim() || undefined;
  const stepIn = (values: readonly string[]) => values[2]?.trim();
  ask(ID, "reset", {
    title: to ? `Reset ${ID} to ${nameOf(to)}` : `Reset ${ID}`,
    fields: { "Version of the code": CodeVersion, ...dropField, ...(!to && { "First step that runs again": "start" }) },
    read: (values) => ({
      From: to?.Op ?? stepIn(values),
      CodeVersion: versionIn(values),
      DropSignals: flagOf(values[1]),
    }),
    done: (reset, values) =>
      resetSentence(reset, { from: to ? nameOf(to) : stepIn(values), version: versionIn(values) }),
  });
}

export function askToFork({ ID, CodeVersion = "" }: RunOut, from?: RecordOut): void {
  const path = `${runPath(ID)}/fork`;
  // The dry run and the fork must name the same run.
  const key = randomHex(16);
  const start = from
    ? `keeps the results before ${nameOf(from)}, and goes on from there`
    : "begins with the same input";
  const read = ([id, version]: readonly string[]) => ({
    ID: id?.trim() || key,
    From: from?.Op,
    CodeVersion: version?.trim() || undefined,
  });
  async function send({ values, request }: Sending) {
    const fork = await request<BriefOut>("POST", `${path}?brief=true`, read(values));
    const isNew = fork.Changed || fork.Repeated;
    location.assign(runUrl(fork.ID));
    return withProblem(fork.ID, isNew ? `${fork.ID} has started as a fork of ${ID}.` : `${fork.ID} exists already.`);
  }
  askToChange({
    title: `Fork ${ID}`,
    text: `A new run ${start}. This run does not change.`,
    fields: { "ID of the new run (optional)": "", "Version of the code": CodeVersion },
    ...planned((values, Force) => post(`${path}/preview`, { ...read(values), Force }), { mayForce: true }),
    send,
  });
}

const dropField = { "Drop the signals that it has read in the repeated part": false } as const;
/** A flag is sent only if it is set. */
const flagOf = (checked?: string) => checked === "true" || undefined;

interface Repair extends Question {
  /** Makes the body from the values of the fields. */
  readonly read?: (values: readonly string[]) => object;
  readonly done: (repair: RetryOut, values: readonly string[]) => string;
}

function ask(id: string, verb: string, { title, fields, read, done }: Repair): void {
  const path = `${runPath(id)}/${verb}`;
  const bodyOf = (values: readonly string[]) => ({ ...read?.(values), Reason: values.at(-1) || undefined });
  askToChange({
    title,
    fields: { ...fields, "Reason (optional)": "" },
    ...planned((values, Force) => post(path, { ...bodyOf(values), Force, DryRun: true }), { mayForce: true }),
    send: async ({ values, request }) => withProblem(id, done(await request("POST", path, bodyOf(values)), values)),
  });
}
