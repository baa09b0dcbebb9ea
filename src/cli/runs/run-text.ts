/**
 * The output of `slct run show`: the facts of a run, its timeline, and how it has ended or why it does not continue.
 */
import { problemPhrase } from "../../../runs/views/explanation.ts";
import { countText } from "../../../runs/views/phrase.ts";
import type { ErrorOut, RunOut } from "../../../protocol/http/runs.ts";
import { childOf, timeSpent, withAwaited, type Span } from "../../../runs/views/time-spent.ts";
import { tokensOf, tokensText } from "../../../runs/views/timeline-tokens.ts";
import { traceLinesIn } from "../../../runs/format/values/trace.ts";
import { fetchHints, valueText } from "../output/json.ts";
import type { Suggest } from "../output/suggestions.ts";
import { ageText, cut, spanText, timeText, visible, wrapped } from "../output/text.ts";
import { phraseText } from "./phrase-text.ts";
import { errorText, frameLines } from "./record-text.ts";
import { timelineLines, type Layout } from "./timeline-text.ts";
import { endOf, type Tree } from "./tree.ts";

/** A title, and its text if it has one. Prose is wrapped, and data is cut. */
type Field = readonly [title: string, text: string | false | undefined, form?: "prose"];

const titleColumns = 9;
const proseLinesMax = 6;

const missing = {
  steps: "This run has kept no steps.",
  times: "Its journal lacks some times.",
};

export function runText(run: RunOut, tree: Tree, layout: Layout, suggest: Suggest): string {
  const blocks = [
    [visible(headline(run)), ...fieldLines(factsOf(run, layout.nowMs), layout)],
    timelineLines(tree, layout),
    fieldLines(outcomeOf(run, tree, layout), layout),
    hintsOf(run, tree, layout, suggest).map(visible),
  ];
  return blocks.flatMap((lines) => (lines.length > 0 ? `${lines.join("\n")}\n` : [])).join("\n");
}

function headline({ ID, Status, CreatedAt, EndedAt, CodeVersion, Activity, Parent, ForkOf, Worker }: RunOut): string {
  const parts = [
    ID,
    EndedAt === undefined ? Status : `${Status} after ${spanText(EndedAt - CreatedAt)}`,
    Activity === undefined ? CodeVersion && `version ${CodeVersion}` : `activity ${Activity}`,
    Worker && `on ${Worker}`,
    Parent && `from ${Parent}`,
    ForkOf && `fork of ${ForkOf}`,
  ];
  return parts.filter(Boolean).join("  ");
}

function factsOf(run: RunOut, nowMs: number): Field[] {
  const { CreatedAt, Labels, Priority, Input, Vars, Loops = {}, Streams, Unread } = run;
  const listed = (record: object, sign: string) =>
    Object.entries(record)
      .map((pair) => pair.join(sign))
      .join(", ");
  return [
    ["Started", `${timeText(CreatedAt)}, ${ageText(nowMs - CreatedAt)} ago`],
    ["Labels", Labels && listed(Labels, "="), "prose"],
    ["Priority", Priority ? `${Priority}` : undefined],
    ["Input", Input !== undefined && valueText(Input)],
    ["Vars", Vars && valueText(Vars)],
    ...Object.entries(Loops).map(([op, state]): Field => ["State", `loop ${op}: ${valueText(state)}`]),
    ["Streams", Streams && listed(Streams, ": "), "prose"],
    ["Unread", Unread && listed(Unread, ": "), "prose"],
  ];
}

function outcomeOf(run: RunOut, tree: Tree, { nowMs, last }: Layout): Field[] {
  const { CreatedAt, EndedAt = nowMs, Output, Error, Problem, Limit, PausedReason } = run;
  const totals = (tree.root.Totals ?? []).map(({ Name, Count, Ms }, at): Field => {
    return [at === 0 ? "Loops" : "", `${Name}: ${countText(Count, "time")}, ${spanText(Ms)} in all`];
  });
  const tokens = tree.root.Complete && tokensOf(tree.root);
  return [
    ...totals,
    ["Tokens", tokens && tokensText(tokens)],
    ["Time", spentText(tree, { from: CreatedAt, to: EndedAt })],
    ["Output", Output !== undefined && valueText(Output)],
    ["Error", Error && errorText(Error), "prose"],
    // The frames are left out if the step or the child that has ended the run shows them already.
    ...(isShown(Error, tree, last) ? [] : frameLines(Error)).map((line): Field => ["", line, "prose"]),
    ["Details", Error?.Details !== undefined && valueText(Error.Details)],
    ["Problem", Problem && phraseText(problemPhrase(Problem), nowMs), "prose"],
    ...traceLinesIn(PausedReason).map((line): Field => ["", `  ${line}`, "prose"]),
    // If there is no timeline, as with a codec, no record names the limit, so it gets a field of its own.
    ["Limit", !tree.root.Records.some((record) => record.Limit) && Limit?.Message, "prose"],
    ["Paused", Problem === undefined && PausedReason, "prose"],
  ];
}

/** Undefined if a timeline that counts is missing or cut. */
function spentText({ root, children }: Tree, whole: Span): string | undefined {
  const { runs, isComplete } = withAwaited(root, children);
  const hasGaps = runs.some(({ Complete, Missing, Totals }) => !Complete || Missing?.length || Totals?.length);
  if (!isComplete || hasGaps) return undefined;
  const { work, queue, wait } = timeSpent(runs, whole);
  return `${spanText(work)} of work, ${spanText(queue)} in queues, ${spanText(wait)} of waiting`;
}

function isShown(error: ErrorOut | undefined, { root }: Tree, last: number): boolean {
  const text = frameLines(error).join();
  return endOf(root, last).Records.some(({ Kind, Error }) => Kind !== "end" && frameLines(Error).join() === text);
}

function fieldLines(fields: readonly Field[], { columns, full }: Layout): string[] {
  const width = columns - titleColumns;
  return fields.flatMap(([title, text, form]) => {
    if (!text) return [];
    const lines = form ? wrapped(text, width, full ? Infinity : proseLinesMax) : [cut(text, full ? Infinity : width)];
    return lines.map((line, at) => (at === 0 ? title : "").padEnd(titleColumns) + line);
  });
}

function hintsOf(run: RunOut, { root, children }: Tree, layout: Layout, suggest: Suggest): string[] {
  const { ID, Codec, Status, Input, Output } = run;
  const { Records, Complete } = endOf(root, layout.last);
  const unread = Records.filter((record) => childOf(record) !== undefined && !children.has(record.Child ?? ""));
  const isStill = Status === "waiting" || Status === "pending" || Status === "paused";
  const ofChildren = layout.children
    ? [...children.values()].flatMap((child) => endOf(child, layout.last).Records)
    : [];
  const hints = [
    ...fetchHints([Input, Output, ...[...Records, ...ofChildren].map((record) => record.Output)], suggest),
    Codec !== undefined && `The codec ${Codec} hides its steps and values. To read them, add --codec FILE.`,
    ...(Codec === undefined ? (root.Missing ?? []).map((what) => missing[what]) : []),
    !Complete && `This is the end of the timeline. All of it: ${suggest("run show --all", ID)}`,
    !layout.children && children.size > 0 && `With its children: ${suggest("run show --children", ID)}`,
    layout.children && unread.length > 0 && `Not unfolded: ${unread.length} of its children. Show each by its ID.`,
    isStill && `Next: ${suggest("run why", ID)}`,
  ];
  return hints.filter((hint) => typeof hint === "string");
}
