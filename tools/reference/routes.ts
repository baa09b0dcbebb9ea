/**
 * Generates docs/reference/routes.md from the tables of /openapi.json. test/api/pages.test.ts compares it.
 */
import { bodySchemas } from "../../api/schemas/bodies.js";
import { tagOf } from "../../api/openapi/document.js";
import { parameters } from "../../api/openapi/parameters.js";
import { routeDocs, type RouteDoc } from "../../api/openapi/routes.js";
import { code } from "./markdown.js";
import { markdownOf, tableOf } from "./plain-text.js";

type ParameterName = keyof typeof parameters;

/** The parts of a JSON Schema that the page shows. */
interface Schema {
  readonly type?: string;
  readonly enum?: readonly string[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly maxLength?: number;
  readonly default?: number | boolean;
  readonly properties?: object;
}

/** Most routes have some of these, so the page explains them once. */
const common: readonly ParameterName[] = [
  "RequestId",
  "SlctMinIndex",
  "consistency",
  "IfMatch",
  "SlctLock",
  "SlctWorker",
  "cursor",
  "limit",
];
const columns = ["parameter", "in", "values", "meaning"];

export function routesPage(): string {
  const routes = Object.entries(routeDocs);
  const tagOfRoute = (route: string) => tagOf(route.slice(route.indexOf("/"))) ?? "Other";
  const tags = [...new Set(routes.map(([route]) => tagOfRoute(route)))];
  return [
    "# Routes",
    "",
    "This page lists every route of the HTTP API with its parameters. It is generated from the OpenAPI document, `GET /openapi.json`, which also has the",
    "schemas of all bodies and responses. The rules and examples are in [runs over HTTP](../api/runs.md) and [the HTTP API](../api/reference.md), and the codes in",
    "[HTTP errors](../api/errors.md).",
    "",
    tags.map((tag) => `[${tag}](#${tag.toLowerCase()})`).join(" · "),
    "",
    "## Common parameters",
    "",
    ...tableOf(columns, common.map(rowOf)),
    ...tags.flatMap((tag) => [
      `## ${tag}`,
      "",
      ...routes.filter(([route]) => tagOfRoute(route) === tag).flatMap(([route, doc]) => sectionOf(route, doc)),
    ]),
  ].join("\n");
}

function sectionOf(route: string, doc: RouteDoc): string[] {
  const all = doc.parameters ?? [];
  const body = doc.body === undefined ? {} : (bodySchemas[doc.body] as Schema);
  const statuses = [...Object.keys(doc.responses), ...(doc.noContent === undefined ? [] : ["204"])];
  const lists = {
    "Fields of the body": Object.keys(body.properties ?? {}),
    "Common parameters": all.filter((name) => common.includes(name)).map((name) => parameters[name].name),
    "Status on success": statuses,
  };
  return [
    `### ${code(route)}`,
    "",
    markdownOf(doc.summary),
    "",
    ...tableOf(columns, all.filter((name) => !common.includes(name)).map(rowOf)),
    ...Object.entries(lists)
      .filter(([, names]) => names.length > 0)
      .map(([title, names]) => `- ${title}: ${names.map(code).join(", ")}`),
    "",
  ];
}

function rowOf(key: ParameterName): string[] {
  const parameter = parameters[key];
  return [code(parameter.name), parameter.in, valuesOf(parameter.schema), markdownOf(parameter.description)];
}

function valuesOf(schema: Schema): string {
  const fallback = schema.default === undefined ? "" : `; default ${schema.default}`;
  if (schema.enum !== undefined) return schema.enum.map(code).join(", ");
  if (schema.maximum !== undefined) return `${schema.minimum ?? 0} to ${schema.maximum}${fallback}`;
  if (schema.maxLength !== undefined) return `up to ${schema.maxLength} characters`;
  return `${schema.type ?? ""}${fallback}`;
}
