/**
 * The last section of docs/api/sessions.md, from the schemas of the host.
 */
import type { SchemaObject } from "ajv";
import {
  command,
  error,
  errorSchema,
  hello,
  levelsMax,
  message,
  name,
} from "../../src/host/worker/protocol/schemas.ts";
import { event, events, hostMessage } from "../../src/host/worker/protocol/sent-schemas.ts";
import { code, table } from "./markdown.ts";

type Fields = Readonly<Record<string, SchemaObject>>;

const heading = "## Schema";
/** The section defines these once. */
const typeNames = new Map<SchemaObject, string>([
  [name, "name"],
  [error, "error"],
  [command, "command"],
  [event, "event"],
]);

/** Short names for the most frequent ranges of numbers. */
const rangeNames = new Map([
  ["integer (0 or more)", "count"],
  ["integer (1 or more)", "positive"],
  ["number (0 or more)", "amount"],
]);

/** The page with its section `Schema` written again. */
export function withSessionsSchema(page: string): string {
  const [before = ""] = page.split(`\n${heading}\n`);
  const parts = [
    heading,
    "This section is generated from the schemas of the host. `REWRITE=1 npx vitest run test/check/reference` writes it again.",
    `A field with \`?\` is optional, and \`[x]\` is a list of \`x\`. A \`name\` is a ${code(plainTypeOf(name))}. An \`error\` is ${code(plainTypeOf(errorSchema))}. ` +
      [...rangeNames].map(([range, short]) => `${code(short)} means ${code(range)}. `).join("") +
      `A \`Value\`, an \`Input\` or \`Details\` that is not listed here is any JSON with at most ${levelsMax} levels. ` +
      "The service has narrower limits for some values, such as IDs, labels and priorities.",
    "### The first request",
    table(
      ["field", "type"],
      fieldsOf(hello).map(([field, type]) => [code(field), code(type)]),
    ),
    "### Messages of the worker",
    kindsTable(message, "Is"),
    "### Commands",
    `Each command also has ${code(fieldsText({ properties: command.properties }))}.`,
    kindsTable(command, "Do"),
    "### Messages of the host",
    kindsTable(hostMessage, "Is"),
    "### Events",
    table(
      ["event", "fields"],
      Object.entries(events).map(([kind, schema]) => [code(kind), code(fieldsText(schema))]),
    ),
  ];
  return `${before}\n${parts.join("\n\n")}\n`;
}

function kindsTable(union: SchemaObject, tag: string): string {
  const rows = (union["oneOf"] as SchemaObject[]).map((kind) => {
    const { [tag]: tagged, ...properties } = kind["properties"] as Fields;
    return [code(tagged?.["const"] as string), code(fieldsText({ ...kind, properties }))];
  });
  const alike = Map.groupBy(rows, ([, fields]) => fields);
  return table(
    [code(tag), "fields"],
    [...alike].map(([fields = "", kinds]) => [kinds.map(([kind]) => kind).join(", "), fields]),
  );
}

function fieldsOf({ properties, required = [] }: SchemaObject): (readonly [field: string, type: string])[] {
  return Object.entries(properties as Fields).map(([field, schema]) => [
    (required as string[]).includes(field) ? field : `${field}?`,
    typeOf(schema),
  ]);
}

function fieldsText(schema: SchemaObject): string {
  return fieldsOf(schema)
    .map(([field, type]) => `${field}: ${type}`)
    .join(", ");
}

function typeOf(schema: SchemaObject): string {
  const type = typeNames.get(schema) ?? plainTypeOf(schema);
  return rangeNames.get(type) ?? type;
}

function plainTypeOf(schema: SchemaObject): string {
  const inner = (keyword: string) => typeOf(schema[keyword] as SchemaObject);
  if ("const" in schema) return JSON.stringify(schema["const"]);
  if ("enum" in schema) return (schema["enum"] as unknown[]).map((one) => JSON.stringify(one)).join(" or ");
  if ("if" in schema) return `${inner("else")} or a list of these`;
  if ("properties" in schema) return `{${fieldsText(schema)}}`;
  if ("additionalProperties" in schema) return `object of ${inner("additionalProperties")}s`;
  if ("items" in schema) return `[${inner("items")}]${rangeOf(schema["minItems"], schema["maxItems"], " items")}`;
  const type = [schema.type ?? "JSON"].flat().join(" or ");
  const lengths = rangeOf(schema["minLength"], schema["maxLength"], " characters");
  return type + lengths + rangeOf(schema["minimum"], schema["maximum"], "");
}

function rangeOf(least: unknown, most: unknown, unit: string): string {
  if (typeof most === "number") return ` (${Number(least ?? 0)} to ${most}${unit})`;
  return typeof least === "number" ? ` (${least} or more${unit})` : "";
}
