/**
 * The row of a route. The server reads from it how to serve a request, and api/openapi.json and the manual are generated from it.
 */
import type { ErrorCode } from "../../protocol/errors.ts";
import type { Right } from "../access/access.ts";
import type { BodyName, ResponseName } from "../contract.ts";
import type { Handler } from "../exchange.ts";
import { parameters } from "./parameters.ts";

export type Method = "GET" | "PUT" | "POST" | "PATCH" | "DELETE";

export interface Row {
  readonly right: Right;
  readonly handler: Handler;
  /** For these methods, the path belongs to the route with a name in its place, such as `/state/{id}`. */
  readonly leftToNextRoute?: readonly Method[];
  /** This GET returns locks. So it needs the right to write, and the route has no HEAD. */
  readonly unsafeGet?: true;
  readonly summary: string;
  /** The server ignores other names in a query, with a warning. */
  readonly parameters?: readonly (keyof typeof parameters)[];
  readonly body?: BodyName;
  readonly bodyRequired?: true;
  /** The body is not JSON, but any bytes. */
  readonly takesBytes?: true;
  /** The schema of the response for each status, or one schema for each media type. */
  readonly responses: Readonly<Record<number, ResponseName | readonly ResponseName[]>>;
  /** What the status 204 means, if the route has it. */
  readonly noContent?: string;
  /** The response has the version of the state as its ETag. */
  readonly tagged?: true;
  /** The errors of this route, in addition to those that every route can have. */
  readonly errors?: readonly ErrorCode[];
  /** The rules that the summary leaves out, as lines of Markdown. */
  readonly description?: readonly string[];
}

/** Rows by method and path, such as `PUT /state/{id}`. */
export type Rows = Readonly<Record<`${Method} /${string}`, Row>>;

export interface Route extends Row {
  readonly method: Method;
  /** As the router and the metrics write it, such as `/state/:id`. */
  readonly path: string;
}

export const mutation = ["RequestId", "SlctMinIndex"] as const;
export const runMutation = ["runId", ...mutation, "SlctForms"] as const;
export const read = ["consistency", "SlctMinIndex"] as const;
export const page = ["prefix", "cursor", "limit", ...read] as const;
export const bodyErrors = [
  "bad_json",
  "unsafe_number",
  "too_deep",
  "too_many",
  "too_large",
  "unsupported_media_type",
] as const;

export function routesOf(rows: Rows): Route[] {
  return Object.entries(rows).map(([name, row]) => {
    const [method, path] = name.split(" ") as [Method, string];
    return { ...row, method, path: path.replace(/\{(\w+)\}/g, ":$1") };
  });
}

/** The names that the query of a route may have. */
export function queryNamesOf(row: Row): ReadonlySet<string> {
  const given = (row.parameters ?? []).map((name) => parameters[name]);
  return new Set(given.filter((parameter) => parameter.in === "query").map(({ name }) => name));
}
