/**
 * Reads flags and `SLCT_*` variables, and collects a message for each mistake. No message contains a secret.
 */
import { parseArgs } from "node:util";
import { nearest } from "../protocol/near.js";
import { SecretError, type Option } from "./option-kinds.js";

export interface Written {
  /** Undefined if the flag has no value. This is already reported. */
  readonly written: string | undefined;
  /** The flag or variable as the user wrote it, for messages. */
  readonly spelling: string;
}

/** For clients. A program may start a node and use it. */
const clientVariables: ReadonlySet<string> = new Set(["SLCT_TOKEN", "SLCT_ENDPOINTS", "SLCT_CONTEXT"]);

type Declared = ReadonlyMap<string, Pick<Option<unknown>, "bare">>;

/** @param declared options by flag, without `--` */
export function readFlags(argv: readonly string[], declared: Declared, problems: string[]): Map<string, Written> {
  const { tokens } = parseArgs({
    args: [...argv],
    options: Object.fromEntries([...declared].map(([flag, { bare }]) => [flag, { type: bare ? "boolean" : "string" }])),
    strict: false,
    allowPositionals: true,
    tokens: true,
  });
  const flags = new Map<string, Written>();
  for (const token of tokens) {
    if (token.kind === "positional") problems.push(`${shown(token.value)} belongs to no flag`);
    if (token.kind !== "option") continue;
    const { name, rawName, value } = token;
    const option = declared.get(name);
    if (option === undefined) problems.push(`${rawName} is not a known flag${hint(name, declared.keys(), "--")}`);
    else if (flags.has(name)) problems.push(`${rawName} is given twice`);
    else if (value === undefined && !option.bare) problems.push(`${rawName} has no value`);
    if (option !== undefined)
      flags.set(name, { written: value ?? (option.bare ? "yes" : undefined), spelling: rawName });
  }
  return flags;
}

/** @param known names of variables */
export function readVariables(
  env: Readonly<Record<string, string | undefined>>,
  known: ReadonlySet<string>,
  problems: string[],
): Map<string, Written> {
  const variables = new Map<string, Written>();
  for (const [variable, value] of Object.entries(env)) {
    const isOther = clientVariables.has(variable) || isOfKubernetes(variable, value ?? "");
    if (!variable.startsWith("SLCT_") || value === undefined || isOther) continue;
    if (known.has(variable)) variables.set(variable, { written: value, spelling: variable });
    else problems.push(`${variable} is not a known variable${hint(variable, known, "")}`);
  }
  return variables;
}

/** The value of an option; undefined if it is invalid. */
export function readOption<T>(
  option: Option<T>,
  { written, spelling }: { readonly written: string; readonly spelling: string },
  problems: string[],
): T | undefined {
  try {
    return option.read(written);
  } catch (error) {
    const given = written === "" || error instanceof SecretError ? "" : `; it is ${shown(written)}`;
    // Docker does not remove quotes in an --env-file.
    const quotes = /^(["']).*\1$/s.test(written) ? "; remove the quotes around it" : "";
    problems.push(`${spelling} must be ${(error as Error).message}${given}${quotes}`);
    return undefined;
  }
}

/**
 * Kubernetes sets variables for all services of a namespace in each pod. Those of a service `slct` or `slct-…` also begin
 * with SLCT_: SLCT_SERVICE_HOST, SLCT_PORT=tcp://…, SLCT_PORT_8081_TCP_ADDR.
 */
function isOfKubernetes(variable: string, value: string): boolean {
  if (/_SERVICE_(HOST|PORT(_\w+)?)$|_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/.test(variable)) return true;
  return variable.endsWith("_PORT") && /^(tcp|udp|sctp):\/\//.test(value);
}

function hint(name: string, known: Iterable<string>, before: string): string {
  const right = nearest(name, known);
  return right === undefined ? "" : `; use ${before}${right}`;
}

/** Hides secrets, because a user may have written one in the wrong place. */
function shown(written: string): string {
  return JSON.stringify(written.replace(/whsec_[^\s,"']+/g, "whsec_…"));
}
