/**
 * Generates docs/reference/routes.md from the tables of /openapi.json. test/api/pages.test.ts compares it.
 */
import { schemas as components } from "../../api/contract.js";
import { rows } from "../../api/routes.js";
import { parameters } from "../../api/routes/parameters.js";
import type { Row } from "../../api/routes/route.js";
import { fieldsTable, linkTo, referencesIn, typeOf, type Schema } from "./fields.js";
import { code } from "./markdown.js";
import { commonRules } from "./openapi/common-rules.js";
import { tagOf } from "./openapi/document.js";
import { markdownOf, tableOf } from "./plain-text.js";

type ParameterName = keyof typeof parameters;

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

const schemas: Readonly<Record<string, Schema>> = components;

/** A schema has a section of its own if another schema refers to it, or if several routes use it. */
const shared = new Set([
  ...Object.values(schemas).flatMap(referencesIn),
  ...Object.values(rows)
    .flatMap((doc) => [...(doc.body === undefined ? [] : [doc.body]), ...responsesOf(doc)])
    .filter((name, n, all) => all.indexOf(name) !== n),
]);

export function routesPage(): string {
  const routes = Object.entries(rows);
  const tagOfRoute = (route: string) => tagOf(route.slice(route.indexOf("/"))) ?? "Other";
  const tags = [...new Set(routes.map(([route]) => tagOfRoute(route)))];
  const page = [
    "# Routes",
    "",
    "This page has every route of the HTTP API, with its rules, parameters and fields. It is generated from the OpenAPI document, `GET /openapi.json`.",
    "The examples are in [Runs over HTTP](../api/runs.md) and [States and channels](../api/reference.md), and the codes in [HTTP errors](../api/errors.md).",
    "A field with `?` can be missing.",
    "",
    [...tags, "Schemas"].map((tag) => `[${tag}](#${tag.toLowerCase()})`).join(" · "),
    "",
    "## Rules of all routes",
    "",
    "These rules add to [the main ones](../api/reference.md#rules-of-all-routes).",
    "",
    ...commonRules,
    "",
    "## Common parameters",
    "",
    ...tableOf(columns, common.map(rowOf)),
    ...tags.flatMap((tag) => [
      `## ${tag}`,
      "",
      ...routes.filter(([route]) => tagOfRoute(route) === tag).flatMap(([route, doc]) => sectionOf(route, doc)),
    ]),
    "## Schemas",
    "",
    ...[...shared].sort().flatMap((name) => [`### ${name}`, "", ...schemaOf(name)]),
  ].join("\n");
  return page.replace(/docs\/([\w/-]+\.md)/g, "[$1](../$1)");
}

function sectionOf(route: string, doc: Row): string[] {
  const all = doc.parameters ?? [];
  const rules = doc.description?.join("\n");
  const statuses = [...Object.keys(doc.responses), ...(doc.noContent === undefined ? [] : ["204"])];
  const lists = {
    "Common parameters": all.filter((name) => common.includes(name)).map((name) => parameters[name].name),
    "Status on success": statuses,
  };
  return [
    `### ${code(route)}`,
    "",
    markdownOf(doc.summary),
    "",
    ...(rules === undefined ? [] : [rules, ""]),
    ...tableOf(columns, all.filter((name) => !common.includes(name)).map(rowOf)),
    ...Object.entries(lists)
      .filter(([, names]) => names.length > 0)
      .map(([title, names]) => `- ${title}: ${names.map(code).join(", ")}`),
    "",
    ...(doc.body === undefined ? [] : partOf("Body", doc.body)),
    ...responsesOf(doc).flatMap((name) => partOf("Response", name)),
  ];
}

function responsesOf(doc: Row): string[] {
  return [...new Set(Object.values(doc.responses).flat())];
}

function partOf(title: string, name: string): string[] {
  return shared.has(name) ? [`**${title}:** ${linkTo(name)}`, ""] : [`**${title}:**`, "", ...schemaOf(name)];
}

function schemaOf(name: string): string[] {
  const schema = schemas[name] ?? {};
  const type = schema.properties === undefined ? `The type is ${typeOf(schema)}.` : undefined;
  const paragraphs = [schema.description, type].flatMap((text) => (text === undefined ? [] : [text, ""]));
  return [...paragraphs, ...fieldsTable(schema)];
}

function rowOf(key: ParameterName): string[] {
  const parameter = parameters[key];
  return [code(parameter.name), parameter.in, valuesOf(parameter.schema), markdownOf(parameter.description)];
}

function valuesOf(schema: Schema): string {
  const fallback = schema.default === undefined ? "" : `; default ${schema.default}`;
  if (schema.enum !== undefined) return typeOf(schema);
  if (schema.maximum !== undefined) return `${schema.minimum ?? 0} to ${schema.maximum}${fallback}`;
  if (schema.maxLength !== undefined) return `up to ${schema.maxLength} characters`;
  return `${typeOf(schema)}${fallback}`;
}
