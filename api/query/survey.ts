/**
 * Walks the syntax tree of an expression. It refuses the mistakes that types do not show, and notes what the expression reads.
 */
import type { ASTNode } from "@marcbachmann/cel-js";
import { nearest } from "../../protocol/near.ts";
import { problemCodes, runStatuses } from "../../protocol/http/runs.ts";
import { language, names, nameTypes, timeIn, timestamp, waitTypes } from "./language.ts";

/** `start` counts from 0. */
export class Mistake extends Error {
  readonly start: number;

  constructor({ start }: { readonly start: number }, message: string) {
    super(message);
    this.start = start;
  }
}

/** A variable, one of its fields, or a label. Or a workflow, an ID or the name in a wait, whose absence the expression tests. */
export interface Field {
  /** Such as `["vars", "address", "city"]`, `["waits", "signals", "paid"]` or `["workflow", "order"]`. */
  readonly path: readonly string[];
  readonly start: number;
  /** The expression can be true because a run lacks the field. */
  readonly selectsByAbsence: boolean;
}

export interface Survey {
  readonly fields: Field[];
  /** The string literals. They tell which names the fingerprints in a wait stand for. */
  readonly texts: string[];
  /** The expression has a macro or a regular expression, so its time is not bounded by the size of its values. */
  hasLoops: boolean;
  readsVersion: boolean;
  readsProblem: boolean;
  additions: number;
}

interface Place {
  /** Only `&&` and `||` lie between the node and the root. */
  readonly isPositive: boolean;
  /** The variables of the macros around the node. */
  readonly bound: readonly string[];
}

/**
 * A timeout ends an evaluation, but cannot interrupt the copying of one huge string. These limits keep an expression
 * from building one.
 */
const additionsMax = 8;
const macroDepthMax = 2;
const growingFunctions = ["map", "bind", "join"];
const macros = ["exists", "all", "exists_one", "filter"];
const durationLengthMax = 40;
const typeNames = ["bool", "bytes", "double", "int", "list", "map", "null_type", "string", "uint"];

const closedSets = new Map<string, readonly string[]>([
  ["status", runStatuses],
  ["problem", ["", ...problemCodes]],
]);

const statusHints = new Map([
  ["open", "Use the status filter open next to the query."],
  ["retrying", 'Write problem == "retrying".'],
  ["owed", 'Write problem == "owed".'],
]);

/** @throws Mistake */
export function surveyOf(root: ASTNode): Survey {
  const survey: Survey = {
    fields: [],
    texts: [],
    hasLoops: false,
    readsVersion: false,
    readsProblem: isName(root, "problem"),
    additions: 0,
  };
  if (!isClosed(root)) visit(root, { isPositive: true, bound: [] }, survey);
  return survey;
}

function visit(node: ASTNode, place: Place, survey: Survey): void {
  const within = (...parts: readonly ASTNode[]) => {
    for (const part of parts) visit(part, { ...place, isPositive: false }, survey);
  };
  const path = pathOf(node);
  if (path) return void survey.fields.push({ path, start: node.start, selectsByAbsence: false });
  const tested = testedPath(node);
  if (tested) return void survey.fields.push({ path: tested, start: node.start, selectsByAbsence: !place.isPositive });
  if (!place.isPositive || node.op === "!=")
    survey.fields.push(...comparedNames(node).map((path) => ({ path, start: node.start, selectsByAbsence: true })));
  switch (node.op) {
    case "value":
      if (typeof node.args === "string") survey.texts.push(node.args);
      return;
    case "id":
      survey.readsVersion ||= node.args === "version";
      return checkName(node, node.args, place);
    case "&&":
    case "||":
      for (const side of node.args) visit(side, place, survey);
      return;
    case ".":
    case ".?":
      if (isName(node.args[0], "waits")) checkChoice(node, node.args[1], Object.keys(waitTypes), "a field of waits");
      return within(node.args[0]);
    case "!_":
    case "-_":
      return within(node.args);
    case "call":
      checkCall(node, ...node.args);
      // The library parses a duration with a regular expression.
      survey.hasLoops ||= node.args[0] === "duration" && node.args[1][0]?.op !== "value";
      return within(...node.args[1]);
    case "rcall":
      return visitMethod(node, place, survey);
    case "map":
      return within(...node.args.flat());
    case "list":
    case "?:":
    case "[]":
    case "[?]":
    case "-":
    case "*":
    case "/":
    case "%":
      return within(...node.args);
    case "+":
      if (++survey.additions > additionsMax) throw new Mistake(node, `An expression has at most ${additionsMax} +.`);
      return within(...node.args);
    case "==":
    case "!=":
    case "in":
    case "<":
    case "<=":
    case ">":
    case ">=":
      survey.readsProblem ||= node.args.some((side) => isName(side, "problem"));
      return checkComparison(node.op, node.args) ? undefined : within(...node.args);
  }
}

function visitMethod(node: Extract<ASTNode, { op: "rcall" }>, { bound }: Place, survey: Survey): void {
  const [name, receiver, args] = node.args;
  if (growingFunctions.includes(name)) throw new Mistake(node, `Queries have no ${name}().`);
  visit(receiver, { isPositive: false, bound }, survey);
  const [first, ...rest] = args;
  survey.hasLoops ||= name === "matches" || macros.includes(name);
  if (name === "matches" && first) checkPattern(first);
  if (!macros.includes(name) || first?.op !== "id") {
    for (const arg of args) visit(arg, { isPositive: false, bound }, survey);
    return;
  }
  if (bound.length >= macroDepthMax) throw new Mistake(node, `You can nest at most ${macroDepthMax} macros.`);
  if (names.includes(first.args)) throw new Mistake(first, `${first.args} is a name of the run. Choose another one.`);
  for (const arg of rest) visit(arg, { isPositive: false, bound: [...bound, first.args] }, survey);
}

function checkName(node: ASTNode, name: string, { bound }: Place): void {
  if (name === "vars" || name === "labels")
    throw new Mistake(node, `Name one of the ${name}, as in ${name}.city or ${name}["city"].`);
  if (isClosed(node)) throw new Mistake(node, `Compare ${name} with a string, by ==, != or in [...].`);
  if (names.includes(name) || bound.includes(name) || typeNames.includes(name)) return;
  const meant = name === "type" ? "workflow" : nearest(name, names);
  const advice = meant ? `Did you mean ${meant}?` : `Write vars.${name} for a variable, or "${name}" for a string.`;
  throw new Mistake(node, `There is no name ${name}. ${advice} The names are ${names.join(", ")}.`);
}

function checkChoice(node: ASTNode, given: string, known: readonly string[], what: string): void {
  if (known.includes(given)) return;
  const list = known.map((one) => one || '""').join(", ");
  const meant = nearest(given, known);
  const hint = known === runStatuses ? statusHints.get(given) : undefined;
  const advice = hint ?? (meant ? `Did you mean ${meant}?` : `Use one of ${list}.`);
  throw new Mistake(node, `${JSON.stringify(given)} is not ${what}. ${advice}`);
}

/** @returns whether this compares `status` or `problem` with literals, which are all right */
function checkComparison(op: string, [left, right]: readonly [ASTNode, ASTNode]): boolean {
  const [named, other] = left.op === "id" || op === "in" ? [left, right] : [right, left];
  if (named.op !== "id") return false;
  const text = textOf(other);
  const isTime = (nameTypes as Readonly<Record<string, string>>)[named.args] === timestamp;
  if (isTime && text !== undefined && Number.isNaN(timeIn(text)))
    throw new Mistake(other, 'Write a time as "2027-03-01" or "2027-03-01T09:30:00Z", or as now - duration("1h").');
  const known = closedSets.get(named.args);
  const literals = op === "in" && other.op === "list" ? other.args : [other];
  if (!known || /[<>]/.test(op) || literals.some((one) => textOf(one) === undefined)) return false;
  for (const one of literals) checkChoice(one, textOf(one) ?? "", known, `a ${named.args}`);
  return true;
}

/** A wrong literal would make the query fail for every run, which looks like an empty result. */
function checkCall(node: ASTNode, name: string, [first]: readonly ASTNode[]): void {
  if (name === "has" && !(first?.op === "." && isName(first.args[0], "waits")))
    throw new Mistake(node, "has() takes a variable, a label or waits.until, as in has(vars.city).");
  const text = first && textOf(first);
  if (text === undefined) return;
  if (name === "duration" && (text.length > durationLengthMax || !/\d/.test(text) || !isValid(name, text)))
    throw new Mistake(node, 'Write a duration with the units h, m, s and ms, as in "1h30m". A day is "24h".');
  if (name === "timestamp" && (Number.isNaN(timeIn(text)) || !isValid(name, text)))
    throw new Mistake(node, 'Write a timestamp with its seconds and its zone, as in "2027-03-01T09:30:00Z".');
}

function isValid(name: string, text: string): boolean {
  try {
    language.evaluate(`${name}(id)`, { id: text });
    return true;
  } catch {
    return false;
  }
}

function checkPattern(node: ASTNode): void {
  const text = textOf(node);
  if (text === undefined) throw new Mistake(node, "matches() takes its pattern as a string literal.");
  try {
    new RegExp(text);
  } catch (error) {
    throw new Mistake(node, `${(error as Error).message}.`);
  }
}

export function textOf(node: ASTNode): string | undefined {
  return node.op === "value" && typeof node.args === "string" ? node.args : undefined;
}

export function isName(node: ASTNode, name: string): boolean {
  return node.op === "id" && node.args === name;
}

function isClosed(node: ASTNode): boolean {
  return node.op === "id" && closedSets.has(node.args);
}

function rootOf(node: ASTNode): string[] | undefined {
  return node.op === "id" && (node.args === "vars" || node.args === "labels") ? [node.args] : undefined;
}

/** The path of `vars.a.b`, `vars["a"]` or `labels.a`. */
export function pathOf(node: ASTNode): string[] | undefined {
  if (node.op !== "." && node.op !== "[]") return undefined;
  const key = node.op === "." ? node.args[1] : textOf(node.args[1]);
  const before = rootOf(node.args[0]) ?? pathOf(node.args[0]);
  return before && key !== undefined ? [...before, key] : undefined;
}

/** The path of `has(vars.a)` or `"a" in vars`. */
function testedPath(node: ASTNode): string[] | undefined {
  if (node.op === "call" && node.args[0] === "has") return node.args[1][0] && pathOf(node.args[1][0]);
  if (node.op !== "in") return undefined;
  const key = textOf(node.args[0]);
  const root = rootOf(node.args[1]);
  return root && key !== undefined ? [...root, key] : undefined;
}

/** The paths of the names in `"paid" in waits.signals`, `id == "order/17"` and `workflow in ["order"]`. */
function comparedNames(node: ASTNode): string[][] {
  if (node.op !== "==" && node.op !== "!=" && node.op !== "in") return [];
  const [left, right] = node.args;
  const literals = [left, ...(right.op === "list" ? right.args : [right])].flatMap((one) => textOf(one) ?? []);
  if (right.op === "." && isName(right.args[0], "waits")) return literals.map((name) => ["waits", right.args[1], name]);
  const root = ["workflow", "id"].find((name) => isName(left, name) || isName(right, name));
  return root ? literals.map((name) => [root, name]) : [];
}
