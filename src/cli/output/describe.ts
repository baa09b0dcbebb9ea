/**
 * States for people: what they wait for as Go would write it, what they got, and what went wrong.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import type { CaseOut, ResultOut, StateOut } from "../../../sdk/client.ts";
import { viewOf } from "../../../runs/views/summary.ts";
import { fetchHints, valueText } from "./json.ts";
import type { Suggest } from "./suggestions.ts";
import { ageText, visible } from "./text.ts";

const lengthMax = 80;

export function short(value: unknown): string {
  const text = valueText(value);
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text;
}

export function since(ms: number): string {
  return ageText(Date.now() - ms);
}

/** `<-paid-17`, `audit <- {"a":1}`, `<-at(2027-01-01T00:00:00.000Z)` or `default`. */
export function caseText({ Op, Chan, Data, At, Needs }: CaseOut): string {
  if (Needs) return `take(${Needs.map(({ Limit }) => Limit).join(", ")})`;
  if (Op === caseOps.recv) return `<-${Chan ?? "nil"}`;
  if (Op === caseOps.send) return `${Chan ?? "nil"} <- ${short(Data)}`;
  return Op === caseOps.time ? `<-at(${new Date(At ?? Number(Chan) * 1000).toISOString()})` : "default";
}

const clauseOf = (one: CaseOut) => (one.Op === caseOps.default ? "default" : `case ${caseText(one)}`);

export function resultText({ Op, Chan, Data, Ok }: ResultOut): string {
  if (Op === caseOps.take) return Ok ? "it has its places" : `it was ${Data as string}`;
  if (Op === caseOps.time) return "its time came";
  if (Op === caseOps.default) return "no other case was ready";
  if (Op === caseOps.send) return Ok ? `${Chan} has the value` : `${Chan} is closed`;
  return `${Ok ? "got" : "closed with"} ${short(Data)}`;
}

/** A run is `done` after three kinds of ends, so this adds the status that `slct run ls` shows. */
export function statusText(state: StateOut): string {
  const { Status } = state;
  const ofRun = viewOf(state)?.status ?? Status;
  return ofRun === Status ? Status : `${Status} (${ofRun})`;
}

/** Why nobody works on the state, if there is a reason. */
export function troubleOf({ Status, PausedReason, LastError }: StateOut): string {
  const reason = Status === "paused" ? (PausedReason ?? "") : "";
  return [reason, LastError ?? ""].filter(Boolean).join(": ");
}

/** One line for lists: the cases of all open selects, or the trouble. */
export function waitText(state: StateOut): string {
  const open = state.Selects.filter(({ Result }) => Result === undefined).flatMap(({ Cases }) => Cases);
  return troubleOf(state) || open.map(caseText).join(" | ");
}

export function stateText(state: StateOut, suggest: Suggest): string {
  const { ID, Version, UpdatedAt, Callback, Vars, Data, JournalLength, PausedReason, LastError } = state;
  const selects = state.Selects.flatMap(({ ID: name, Cases, Result }) => [
    `select {  // ${name}`,
    ...Cases.map((one, at) => `${clauseOf(one)}:${Result?.Case === at ? `  // ${resultText(Result)}` : ""}`),
    "}",
  ]);
  const fields = {
    reason: PausedReason,
    error: LastError,
    callback: Callback?.URI,
    journal: JournalLength && `${JournalLength} entries`,
  };
  const lines = [
    `${ID}: ${statusText(state)} for ${since(UpdatedAt)}, version ${Version}`,
    ...selects,
    ...Object.entries(fields).flatMap(([name, text]) => (text ? [`${name}: ${text}`] : [])),
    ...(Vars === undefined ? [] : [`vars: ${valueText(Vars)}`]),
    `data: ${short(Data)}`,
    ...fetchHints([state.Selects, Data], suggest),
  ];
  return lines.map((line) => `${visible(line)}\n`).join("");
}
