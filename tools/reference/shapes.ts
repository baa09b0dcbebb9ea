/**
 * Names for the enums, objects and groups of fields that /openapi.json repeats. docs/reference/routes.md describes each
 * of them once. They are not components of /openapi.json, because that would change the clients that users generate.
 */
import { isDeepStrictEqual } from "node:util";
import { schemas as components } from "../../api/contract.ts";

/** The parts of a JSON Schema that the page shows. */
export interface Schema {
  readonly $ref?: string;
  readonly description?: string;
  readonly type?: string | readonly string[];
  readonly enum?: readonly (string | number | boolean | null)[];
  readonly const?: string | number | boolean;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly maxLength?: number;
  readonly default?: number | boolean;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
}

export const schemas: Readonly<Record<string, Schema>> = components;

export const shapes: Readonly<Record<string, Schema>> = {
  Commit: commonFields("PutBody", "PatchBody"),
  DefinitionBody: at("DefinitionBody"),
  Evidence: at("Findings.Findings.Links.Because"),
  Finding: at("Findings.Findings"),
  Hold: at("Holds.Holds"),
  LimitUse: commonFields("Why.Waits.Limit", "Use.Keys"),
  LimitValue: at("TakeLimits.Limits.Limit"),
  Link: at("Findings.Findings.Links"),
  Partner: at("Why.Waits.Partners"),
  Party: at("History.Changes.Other"),
  ProblemCode: at("Run.Problem.Code"),
  RecordKind: at("RunRecord.Kind"),
  RecordSummary: commonFields("RunRecord", "Retried.Settled"),
  RepairOptions: commonFields("ResetBody", "SettleBody"),
  RepairTotal: at("Retried.Totals"),
  RunFilter: commonFields("EndRunsBody", "TellRunsBody"),
  RunProgress: at("RunResult.Awaited"),
  RunStatus: at("Run.Status"),
  RunSummary: at("Runs.Runs"),
  Settings: at("Config.Settings"),
  StateFields: commonFields("Spawn", "PatchBody"),
  StateStatus: at("State.Status"),
};

/** @param path a component and its nested fields, such as `Run.Problem.Code`. A list stands for its items. */
function at(path: string): Schema {
  const [component = "", ...names] = path.split(".");
  let schema = schemas[component];
  for (const name of names) {
    const field = schema?.properties?.[name];
    schema = field?.items ?? field;
  }
  if (schema === undefined) throw new Error(`/openapi.json has no schema at ${path}`);
  return schema;
}

function commonFields(path: string, otherPath: string): Schema {
  const [{ properties = {}, required = [] }, other] = [at(path), at(otherPath)];
  const common = Object.entries(properties).filter(([name, one]) => isDeepStrictEqual(one, other.properties?.[name]));
  return { type: "object", properties: Object.fromEntries(common), required };
}
