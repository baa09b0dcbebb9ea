/**
 * The CEL of queries: its names with their types, and the operators that JSON needs in addition.
 */
import { Environment, EvaluationError } from "@marcbachmann/cel-js";

export const timestamp = "google.protobuf.Timestamp";
const duration = "google.protobuf.Duration";
const texts = "list<string>";

/** facts.ts has a getter for each name. */
export const nameTypes = {
  id: "string",
  workflow: "string",
  status: "string",
  version: "string",
  problem: "string",
  error: "string",
  labels: "map<string, string>",
  vars: "map<string, dyn>",
  created: timestamp,
  updated: timestamp,
  ended: timestamp,
  now: timestamp,
  age: duration,
  waiting: duration,
} as const;

export const waitTypes = {
  signals: texts,
  requests: texts,
  runs: texts,
  channels: texts,
  limits: texts,
  promise: "bool",
  until: timestamp,
} as const;

export const names: readonly string[] = [...Object.keys(nameTypes), "waits"];

/** A day, or a time with its zone. */
const isoTime = /^\d{4}-\d\d-\d\d(?:T\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d))?$/;

/** Unix milliseconds, or NaN. */
export function timeIn(text: string): number {
  if (!isoTime.test(text)) return NaN;
  // Date.parse takes February 30 for a day in March.
  const day = text.slice(0, 10);
  return new Date(day).getUTCDate() === Number(day.slice(8)) ? Date.parse(text) : NaN;
}

function msOf(time: string | Date): number {
  const ms = typeof time === "string" ? timeIn(time) : time.getTime();
  if (Number.isNaN(ms))
    throw new EvaluationError("only a day, or a time with its zone, in ISO 8601 compares with a time");
  return ms;
}

type Binary<T> = Readonly<Record<string, (a: number, b: number) => T>>;

const arithmetic: Binary<number> = {
  "+": (a, b) => a + b,
  "-": (a, b) => a - b,
  "*": (a, b) => a * b,
  "/": (a, b) => a / b,
  "%": (a, b) => a % b,
};

const comparisons: Binary<boolean> = {
  "<": (a, b) => a < b,
  "<=": (a, b) => a <= b,
  ">": (a, b) => a > b,
  ">=": (a, b) => a >= b,
};

export const language = newLanguage();

function newLanguage(): Environment {
  const environment = new Environment({
    homogeneousAggregateLiterals: false,
    limits: { maxAstNodes: 500, maxDepth: 50 },
  });
  for (const [name, type] of Object.entries(nameTypes)) environment.registerVariable(name, type);
  environment.registerVariable({ name: "waits", schema: waitTypes });
  // Every number of JSON is a double, and the `2` of `vars.total * 2` is an int.
  for (const [op, apply] of Object.entries(arithmetic))
    for (const signature of [`double ${op} int`, `int ${op} double`])
      environment.registerOperator(`${signature}: double`, (a, b) => apply(Number(a), Number(b)));
  // A variable has a time as a date or as its text, depending on who has written it.
  const ofTimes = (apply: Binary<boolean>[string]) => (a: string | Date, b: string | Date) => apply(msOf(a), msOf(b));
  for (const [op, apply] of Object.entries(comparisons))
    for (const signature of [`string ${op} ${timestamp}`, `${timestamp} ${op} string`])
      environment.registerOperator(signature, ofTimes(apply));
  environment.registerOperator(
    `string == ${timestamp}`,
    ofTimes((a, b) => a === b),
  );
  return environment.registerFunction(`timestamp(${timestamp}): ${timestamp}`, (time: Date) => time);
}
