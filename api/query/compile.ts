/**
 * Turns the texts of a query and of its columns into functions, or refuses them with the position of the mistake.
 */
import type { ASTNode } from "@marcbachmann/cel-js";
import { SlctError } from "../../protocol/errors.ts";
import { queryLengthMax } from "../../protocol/http/queries.ts";
import type { RunStatusFilter } from "../../protocol/http/runs.ts";
import { language } from "./language.ts";
import { isName, Mistake, pathOf, surveyOf, textOf, type Survey } from "./survey.ts";

export interface Expression extends Readonly<Omit<Survey, "additions">> {
  readonly text: string;
  /** @throws if the expression has no value for these facts */
  readonly evaluate: (facts: object) => unknown;
}

/** What every run that matches must have, and the indexes can find. */
export interface Narrowing {
  workflow?: string;
  status?: RunStatusFilter;
  readonly labels: string[];
}

export interface Condition extends Expression {
  readonly narrowing: Narrowing;
}

const columnsMax = 10;

/** @throws SlctError `bad_request` */
export function compileCondition(text: string): Condition {
  return refusing("where", text, () => {
    const { ast, type, ...expression } = compiled(text);
    if (type !== "bool" && !(type === "dyn" && ast.op !== "?:"))
      throw new Mistake(ast, 'A query must be a condition, such as vars.city == "Berlin".');
    const narrowing: Narrowing = { labels: [] };
    narrow(ast, narrowing);
    return { ...expression, narrowing };
  });
}

/**
 * Compiles expressions that have commas between them.
 * @throws SlctError `bad_request`
 */
export function compileColumns(parameter: "columns" | "by", text: string): Expression[] {
  return refusing(parameter, text, () => {
    const list = shifted(-1, () => language.parse(`[${text}]`).ast);
    if (list.op !== "list" || list.args.length > columnsMax)
      throw new Mistake({ start: 0 }, `Give at most ${columnsMax} expressions, with commas between them.`);
    // The range of a node lacks its outer brackets, so each text reaches from one separating comma to the next.
    const commas = list.args.slice(0, -1).map(({ end }) => text.indexOf(",", end - 1));
    return [-1, ...commas].map((comma, at) => {
      const own = text.slice(comma + 1, commas[at]);
      return { ...shifted(comma + 1, () => compiled(own)), text: own.trim() };
    });
  });
}

function compiled(text: string): Expression & { readonly ast: ASTNode; readonly type: string | undefined } {
  const evaluate = language.parse(text);
  const survey = surveyOf(evaluate.ast);
  const { error, type } = evaluate.check();
  if (error) throw error;
  return { ...survey, text, evaluate, ast: evaluate.ast, type };
}

function narrow(node: ASTNode, narrowing: Narrowing): void {
  if (node.op === "&&") for (const side of node.args) narrow(side, narrowing);
  // `waiting` is 0 for a run that has ended, and no literal that begins with a digit is below 0.
  if (node.op === ">" && isName(node.args[0], "waiting") && isPlainDuration(node.args[1])) narrowing.status ??= "open";
  if (node.op !== "==") return;
  const [left, right] = node.args;
  const [named, value] = textOf(right) === undefined ? [right, textOf(left)] : [left, textOf(right)];
  if (value === undefined) return;
  if (isName(named, "status")) narrowing.status = value as RunStatusFilter;
  if (isName(named, "workflow")) narrowing.workflow = value;
  const [root, label] = pathOf(named) ?? [];
  if (root === "labels" && !/\p{Cc}/u.test(`${label}${value}`)) narrowing.labels.push(`${label}=${value}`);
}

function isPlainDuration(node: ASTNode): boolean {
  const [first] = node.op === "call" && node.args[0] === "duration" ? node.args[1] : [];
  return /^\d/.test((first && textOf(first)) ?? "");
}

function shifted<T>(by: number, work: () => T): T {
  try {
    return work();
  } catch (error) {
    const { start, message } = mistakeOf(error);
    throw new Mistake({ start: start + by }, message);
  }
}

function refusing<T>(parameter: string, text: string, work: () => T): T {
  if (text.trim() === "")
    throw new SlctError("bad_request", `${parameter} is empty. Give it a value, or leave it out.`);
  if (text.length > queryLengthMax)
    throw new SlctError("bad_request", `${parameter} has more than ${queryLengthMax} characters.`);
  try {
    return work();
  } catch (error) {
    throw refusalOf(parameter, text, mistakeOf(error));
  }
}

const excerptLength = 24;

export function refusalOf(parameter: string, text: string, { start, message }: Mistake): SlctError {
  const at = Math.min(Math.max(0, start), text.length);
  const rest = text.slice(at, at + excerptLength).replace(/\s+/g, " ");
  const place = rest.trim() === "" ? "its end" : `\`${rest}${text.length > at + excerptLength ? "…" : ""}\``;
  const detail = `${parameter} has a mistake at position ${at + 1}, at ${place}: ${message}`;
  return new SlctError("bad_request", detail, { Position: at + 1 });
}

/** Advice for what people write who know SQL or the flags of the command. */
const hints: readonly (readonly [RegExp, string])[] = [
  [/^Unexpected character: =/, "Write == to compare."],
  [/overload: duration \S+ (?:string|int)/, 'Write a duration as duration("10m").'],
  [/overload: string \S+ int/, 'Write the number as a string, such as "2".'],
];

/** The library's errors have a summary and a range. Any other error is a fault of this node. */
function mistakeOf(error: unknown): Mistake {
  if (error instanceof Mistake) return error;
  const { summary, range, node } = error as { summary?: string; range?: { start: number }; node?: { input?: string } };
  if (summary === undefined) throw error;
  const start = range?.start ?? 0;
  const text = plainSummary(summary);
  const word = /^(and|or|not|like)\b/i.exec(node?.input?.slice(start) ?? "")?.[1];
  if (word)
    return new Mistake({ start }, `There is no ${word}. Write &&, || and !, or contains() for a part of a text.`);
  const hint = hints.find(([pattern]) => pattern.test(text))?.[1];
  return new Mistake({ start }, `${text.replace(/^./, (first) => first.toUpperCase())}.${hint ? ` ${hint}` : ""}`);
}

/** A message of the library, with the names of types that the manual uses. */
export function plainSummary(summary: string): string {
  return summary
    .replace(/google\.protobuf\.(\w+)/g, (_, name: string) => name.toLowerCase())
    .replace(/dyn<(\w+)>/g, "$1");
}
