/**
 * Generates docs/reference/routes.md from the tables of /openapi.json. test/api/pages.test.ts compares it.
 */
import { rows } from "../../api/routes.ts";
import { parameters } from "../../api/routes/parameters.ts";
import type { Row } from "../../api/routes/route.ts";
import { fieldsList, linkTo, plainTypeOf, referencesIn, typeOf, type Sections } from "./fields.ts";
import { code } from "./markdown.ts";
import { commonRules } from "./openapi/common-rules.ts";
import { tagOf } from "./openapi/document.ts";
import { markdownOf, withLinks } from "./plain-text.ts";
import { schemas, shapes, type Schema } from "./shapes.ts";

type ParameterKey = keyof typeof parameters;

const uses = Object.values(rows).flatMap((row) => row.parameters ?? []);
const repeated = [...new Set(uses.filter(isRepeated))];

/** The page explains these once. Of several parameters with one name, only the most frequent one is among them. */
const common = repeated.filter((key) => {
  const { name, in: place } = parameters[key];
  const count = (one: ParameterKey) => uses.filter((use) => use === one).length;
  const rivals = repeated.filter((one) => parameters[one].name === name && parameters[one].in === place);
  return place === "path" || rivals.sort((a, b) => count(b) - count(a))[0] === key;
});

/** The rules of all routes say where these headers apply, so no route lists them. */
const implied: readonly ParameterKey[] = ["SlctMinIndex", "SlctForms", "IfMatch"];

/** A schema has a section of its own if another schema refers to it, or if several routes use it. */
const sections: Sections = {
  ...Object.fromEntries(
    [
      ...Object.values(schemas).flatMap(referencesIn),
      ...Object.values(rows)
        .flatMap((row) => [...(row.body === undefined ? [] : [row.body]), ...responsesOf(row)])
        .filter(isRepeated),
    ].map((name) => [name, schemas[name] ?? {}]),
  ),
  ...shapes,
};

export function routesPage(): string {
  const byTag = Map.groupBy(Object.entries(rows), ([route]) => tagOf(route.slice(route.indexOf("/"))));
  const page = [
    "# Routes",
    "This page has every route of the HTTP API, and is generated from `GET /openapi.json`. " +
      "The examples are in [Runs over HTTP](../api/runs.md) and [States and channels](../states.md), and the codes in [HTTP errors](../api/errors.md). " +
      "A field with `?` can be missing, and a field or parameter without a type is a string. The fields for SDKs are described only in `/openapi.json`. A request that succeeds gets 200, unless its route names other statuses.",
    [...byTag.keys(), "Schemas"].map(linkTo).join(" · "),
    "## Rules of all routes",
    "These rules add to [the main ones](../api/rules.md).",
    commonRules.join("\n"),
    "## Common parameters",
    "Parameters with a capital letter are headers, and those in braces are parts of the path. All others belong in the query.",
    common
      .filter((key) => !implied.includes(key))
      .map(lineOf)
      .sort()
      .join("\n"),
    ...[...byTag].flatMap(([tag, routes]) => [`## ${tag}`, ...routes.flatMap(([route, row]) => routeOf(route, row))]),
    "## Schemas",
    ...Object.entries(sections)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .flatMap(([name, schema]) => [`### ${name}`, ...schemaOf(schema)]),
  ];
  return withLinks(`${page.filter((part) => part !== "").join("\n\n")}\n`);
}

function isRepeated<T>(one: T, position: number, all: readonly T[]): boolean {
  return all.indexOf(one) !== position;
}

function routeOf(route: string, row: Row): string[] {
  const listed = (row.parameters ?? []).filter((key) => !implied.includes(key));
  const named = listed.filter((key) => common.includes(key) && parameters[key].in !== "path");
  const own = listed.filter((key) => !common.includes(key));
  const statuses = [...Object.keys(row.responses), ...(row.noContent === undefined ? [] : ["204"])].join(" or ");
  return [
    `### ${code(route)}`,
    markdownOf(row.summary),
    row.description?.join("\n") ?? "",
    named.length + own.length === 0
      ? ""
      : `**[Parameters](#common-parameters):** ${named.map(nameOf).join(", ")}`.trim(),
    own.map(lineOf).join("\n"),
    ...(row.body === undefined ? [] : partOf("Body", row.body)),
    statuses === "200" ? "" : `**Status:** ${statuses}`,
    ...responsesOf(row).flatMap((name) => partOf("Response", name)),
  ];
}

function responsesOf(row: Row): string[] {
  return [...new Set(Object.values(row.responses).flat())];
}

function partOf(title: string, name: string): string[] {
  if (name in sections) return [`**${title}:** ${linkTo(name)}`];
  const schema = schemas[name] ?? {};
  const { properties, description = "" } = schema;
  // The first sentence about an object only names it, which the summary of its route has done.
  const text =
    properties === undefined
      ? description || typeOf(schema)
      : description
          .split(/(?<=\.)\s/)
          .slice(1)
          .join(" ");
  return [`**${title}:** ${text}`.trim(), fieldsList(schema, sections).join("\n")];
}

function schemaOf(schema: Schema): string[] {
  const type = schema.properties === undefined ? `The type is ${plainTypeOf(schema)}.` : "";
  const { description = "" } = schema;
  // Without a label, Markdown would join a list of rules and that of the fields.
  const label = description.includes("\n") ? "**Fields:**" : "";
  return [description, type, label, fieldsList(schema, sections).join("\n")];
}

function nameOf(key: ParameterKey): string {
  const { name, in: place } = parameters[key];
  return code(place === "path" ? `{${name}}` : name);
}

function lineOf(key: ParameterKey): string {
  const values = valuesOf(parameters[key].schema);
  return `- ${nameOf(key)}${values === "string" ? "" : ` (${values})`}: ${markdownOf(parameters[key].description)}`;
}

function valuesOf(schema: Schema): string {
  const fallback = schema.default === undefined ? "" : `; default ${schema.default}`;
  if (schema.enum !== undefined) return typeOf(schema);
  if (schema.maximum !== undefined) return `${schema.minimum ?? 0} to ${schema.maximum}${fallback}`;
  if (schema.maxLength !== undefined) return `up to ${schema.maxLength} characters`;
  return `${typeOf(schema)}${fallback}`;
}
