/**
 * Reads the bodies that a worker sends. A field that is null counts as missing, unless null is one of its values.
 *
 * Commands and the messages of attempts carry what users have written. So a mistake in one of them concerns only its run or its
 * attempt. Only a message that the host cannot assign to a question ends the session.
 */
import { Ajv, type ErrorObject, type SchemaObject, type ValidateFunction } from "ajv";
import { parseExactly } from "../../../../protocol/forms.ts";
import { shortened } from "../../../../runs/format/values/shorten.ts";
import type { Command, Hello, Refused, WorkerMessage } from "./messages.ts";
import { command, envelope, errorSchema, hello, levelsMax, message, name, wrong } from "./schemas.ts";

/** Tells what is wrong with a part of a body, if anything is. It removes the fields that are null. */
type Check = (given: unknown) => string | undefined;

/** Characters of a wrong value that a message shows. */
const shownLengthMax = 60;

const namingFields: ReadonlySet<unknown> = new Set(["Inbox", "Request", "Result", "ResultOf"]);

const ajv = new Ajv({ discriminator: true, allowUnionTypes: true, verbose: true, code: { optimize: false } });
ajv.addSchema(errorSchema, "error");

// The second argument leaves room for the levels that surround a value.
const checkHello = checkOf(hello, levelsMax + 7);
const checkMessage = checkOf(message, levelsMax + 6);
const checkCommand = checkOf(command, levelsMax + 3);
const checkPlace = checkOf(name, 1);
const isEnvelope = ajv.compile<WorkerMessage>(envelope);

/** @throws SlctError `bad_request` */
export function readHello(body: string): Hello {
  const given = parsed(body);
  const problem = checkHello(given);
  if (problem?.startsWith("Epochs"))
    throw wrong(`in the first request, ${problem}. Upgrade the SDK of the worker, or see docs/api/sessions.md`);
  if (problem !== undefined) throw wrong(`in the first request, ${problem}`);
  const { Workflows, Activities } = given as Hello;
  if (!Workflows === !Activities) throw wrong("the first request must have either Workflows or Activities");
  return given as Hello;
}

/** A wrong command becomes a `bug`, and a wrong message of an attempt becomes `refused`. @throws SlctError `bad_request` */
export function readMessages(body: string): readonly (WorkerMessage | Refused)[] {
  const given = parsed(body);
  if (!Array.isArray(given)) throw wrong("the body is no list of messages");
  return given.map(readMessage);
}

function readMessage(given: unknown): WorkerMessage | Refused {
  if (!isEnvelope(given)) throw wrong(`in a message, ${problemIn(isEnvelope)}`);
  if (given.Is === "turns") return { ...given, Turns: given.Turns.map((turn) => turn.map(readCommand)) };
  const problem = checkMessage(given);
  if (problem === undefined) return given;
  if (given.Is === "stop" || given.Is === "evict") throw wrong(`in \`${given.Is}\`, ${problem}`);
  return { Is: "refused", N: given.N, kind: given.Is, problem };
}

function readCommand(given: unknown): Command {
  const problem = unnamedCaseIn(given) ?? checkCommand(given);
  if (problem === undefined) return given as Command;
  const { Do, Place } = (given ?? {}) as { readonly Do?: unknown; readonly Place?: string };
  const what = typeof Do === "string" ? `\`${shortened(Do, shownLengthMax)}\`` : "a command";
  const bug = { Do: "bug", Class: "TypeError", Message: `The host refuses ${what}: ${problem}` } as const;
  return checkPlace(Place) === undefined ? { ...bug, Place: Place as string } : bug;
}

/** Without its null, `{Inbox: null}` would be the default case, and fire at once. */
function unnamedCaseIn(given: unknown): string | undefined {
  const { Cases } = (given ?? {}) as { readonly Cases?: unknown };
  for (const one of Array.isArray(Cases) ? (Cases as unknown[]) : []) {
    const [[field, value] = [], other] = Object.entries(one ?? {});
    if (value === null && other === undefined && namingFields.has(field)) return `${field} of a case is null`;
  }
  return undefined;
}

function checkOf(schema: SchemaObject, levels: number): Check {
  let validate: ValidateFunction | undefined;
  return (given) => {
    if (!dropNulls(given, levels, false)) return `a value has more than ${levelsMax} levels`;
    validate ??= ajv.compile(schema);
    return validate(given) ? undefined : problemIn(validate);
  };
}

function problemIn({ errors }: ValidateFunction): string {
  const { instancePath, keyword, message, params, data } = errors?.[0] as ErrorObject;
  const path = instancePath.split("/").slice(1);
  if (keyword === "required") return `${[...path, params["missingProperty"]].join(".")} is missing or null`;
  if (keyword === "discriminator") return `${params["tag"] as string} is unknown: ${shown(params["tagValue"])}`;
  const allowed = (params["allowedValues"] ?? params["allowedValue"]) as string[] | number | undefined;
  const rule = allowed === undefined ? message : `must be ${[allowed].flat().join(" or ")}`;
  return `${shortened(path.join("."), shownLengthMax) || "it"} ${rule}, but is ${shown(data)}`;
}

function shown(value: unknown): string {
  if (Array.isArray(value)) return `a list of ${value.length}`;
  if (typeof value === "object" && value !== null) return "an object";
  return typeof value === "string" ? JSON.stringify(shortened(value, shownLengthMax)) : String(value);
}

function parsed(body: string): unknown {
  try {
    return parseExactly(body);
  } catch {
    // The message of the parser has a part of the body.
    throw wrong("the body is not JSON");
  }
}

/** Fields with users' values, or in which null has a meaning. */
const valueFields: ReadonlySet<string> = new Set(["Value", "Input", "Details", "Notes", "Recv", "Send"]);

/** @returns false if it has too many levels */
function dropNulls(given: unknown, levelsLeft: number, isValue: boolean): boolean {
  if (typeof given !== "object" || given === null) return true;
  if (levelsLeft === 0) return false;
  if (Array.isArray(given)) return given.every((item) => dropNulls(item, levelsLeft - 1, isValue));
  const fields = given as Record<string, unknown>;
  for (const field in fields) {
    const isInValue = isValue || valueFields.has(field);
    if (fields[field] === null && !isInValue) delete fields[field];
    else if (!dropNulls(fields[field], levelsLeft - 1, isInValue)) return false;
  }
  return true;
}
