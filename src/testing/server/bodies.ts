/**
 * The bodies of the routes below `/test/`.
 */
import type { IncomingMessage } from "node:http";
import { Ajv, type SchemaObject } from "ajv";
import { defaultLimits } from "../../../api/rules.ts";
import { neededBytesOf } from "../../../api/sessions/backlog.ts";
import { SlctError } from "../../../protocol/errors.ts";

export interface Bodies {
  readonly clusters: { readonly Seed?: number; readonly LargeValues?: boolean };
  readonly "value-store": { readonly Down: boolean };
  readonly advance: { readonly For?: number };
  readonly waited: { readonly RealMs?: number };
  readonly kill: { readonly Worker: string };
  readonly explore: {
    readonly Worker: string;
    readonly Deploy?: string;
    readonly Runs?: number;
    readonly Seed?: number;
    readonly Plan?: string;
    readonly FailSteps?: boolean | readonly string[];
    readonly Cancel?: boolean;
  };
  readonly "explore/next": { readonly Error?: string };
}

const text = { type: "string" };
const flag = { type: "boolean" };
const whole = { type: "integer", minimum: 0, maximum: Number.MAX_SAFE_INTEGER };
const object = (properties: object, required: readonly string[] = []) => ({ type: "object", properties, required });

const schemas: Readonly<Record<keyof Bodies, SchemaObject>> = {
  clusters: object({ Seed: whole, LargeValues: flag }),
  "value-store": object({ Down: flag }, ["Down"]),
  advance: object({ For: whole }),
  waited: object({ RealMs: whole }),
  kill: object({ Worker: text }, ["Worker"]),
  explore: object(
    {
      Worker: text,
      Deploy: text,
      Runs: whole,
      Seed: whole,
      Plan: text,
      Cancel: flag,
      FailSteps: { anyOf: [flag, { type: "array", items: text }] },
    },
    ["Worker"],
  ),
  "explore/next": object({ Error: text }),
};
const ajv = new Ajv({ validateSchema: false, meta: false });

/** @throws SlctError `bad_request` */
export async function readBody<Name extends keyof Bodies>(name: Name, req: IncomingMessage): Promise<Bodies[Name]> {
  const body = parsed((await neededBytesOf(req, defaultLimits)).toString());
  const schema: SchemaObject = schemas[name];
  const isValid = ajv.compile<Bodies[Name]>(schema);
  if (isValid(body)) return body;
  throw new SlctError("bad_request", `${ajv.errorsText(isValid.errors, { dataVar: "The body" })}.`);
}

function parsed(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    throw new SlctError("bad_request", "The body is not JSON.");
  }
}
