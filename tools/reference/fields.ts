/**
 * The fields of a JSON Schema as a Markdown list, for docs/reference/routes.md.
 */
import { isDeepStrictEqual } from "node:util";
import { code } from "./markdown.ts";
import { markdownOf } from "./plain-text.ts";
import { shapes, type Schema } from "./shapes.ts";

/** Schemas that have a section on the page, by their names. */
export type Sections = Readonly<Record<string, Schema>>;

type Section = readonly [name: string, schema: Schema];

/** An object refers to a section for its fields only if that saves at least this many. */
const inheritedMin = 4;

/** Fields without a description share a line for each type. The fields of a nested object are indented below it. */
export function fieldsList(schema: Schema, sections: Sections): string[] {
  const bases = basesOf(schema, sections);
  const own = Object.entries(schema.properties ?? {}).filter(
    ([name]) => !bases.some(([, base]) => base.properties?.[name]),
  );
  const [forSdks, forUsers] = [own.filter(isForSdks), own.filter((field) => !isForSdks(field))];
  const rows = forUsers.map(([name, field]) => ({
    title: code(name) + (schema.required?.includes(name) ? "" : "?"),
    type: typeOf(field),
    meaning: meaningOf(field),
    nested: shapeOf(field) === undefined ? fieldsList(field, sections) : [],
  }));
  const alike = Map.groupBy(rows, ({ type, meaning, nested }) => JSON.stringify([type, meaning, nested]));
  const lines = [...alike.values()].flatMap((group) =>
    group.slice(0, 1).flatMap(({ type, meaning, nested }) => {
      const titles = group.map(({ title }) => title).join(", ");
      const line = `- ${titles}${type === "string" || type === "" ? "" : ` (${type})`}${meaning && `: ${meaning}`}`;
      return [line, ...nested.map((inner) => `  ${inner}`)];
    }),
  );
  const inherited = bases.map(([name, { properties = {}, required = [] }]) => {
    const isOptional = required.some((field) => field in properties && !schema.required?.includes(field));
    return `- The fields of ${linkTo(name)}${isOptional ? ", which can be missing" : ""}`;
  });
  const parts = alternativesOf(schema).filter((part) => shapeOf(part) === undefined);
  return [
    ...inherited,
    ...lines,
    ...(forSdks.length === 0 ? [] : [`- For SDKs: ${forSdks.map(([name]) => code(name)).join(", ")}`]),
    ...parts
      .map((part) => fieldsList(part, sections))
      .filter((list) => list.length > 0)
      .flatMap((list, n) => (n === 0 ? list : ["", "Or:", "", ...list])),
  ];
}

/** The names of the schemas to which this one refers. */
export function referencesIn(schema: Schema): string[] {
  const parts = [...Object.values(schema.properties ?? {}), ...alternativesOf(schema)];
  return schema.$ref === undefined ? parts.flatMap(referencesIn) : [nameIn(schema.$ref)];
}

/** A link to the section of a schema. */
export function linkTo(name: string): string {
  return `[${name}](#${name.toLowerCase()})`;
}

/** Leaves out `null`, which means the same as a missing field. */
export function typeOf(schema: Schema): string {
  const name = schema.$ref === undefined ? shapeOf(schema) : nameIn(schema.$ref);
  return name === undefined ? plainTypeOf(schema) : linkTo(name);
}

export function plainTypeOf(schema: Schema): string {
  if (schema.items !== undefined) return `${typeOf(schema.items).replace(/.*( or |, ).*/, "($&)")}[]`;
  const values = schema.enum ?? (schema.const === undefined ? undefined : [schema.const]);
  if (values !== undefined) return values.flatMap((one) => (one === null ? [] : code(String(one)))).join(", ");
  const types = new Set(schema.anyOf?.map(typeOf) ?? [schema.type ?? "JSON"].flat());
  return [...types].filter((type) => type !== "null" && type !== "").join(" or ");
}

/** The page only names the fields that users do not send. /openapi.json describes them. */
function isForSdks([, { description = "" }]: Section): boolean {
  return /^(For SDKs|Only for runs): /.test(description);
}

/** Leaves out what the type of the field says already. */
function meaningOf(field: Schema): string {
  const { description = "" } = field;
  if (description === shapes[shapeOf(field) ?? ""]?.description) return "";
  return markdownOf(description.replace(/^Any JSON[.:;]\s*(.?)/, (_, first: string) => first.toUpperCase())).replaceAll(
    "\n",
    " ",
  );
}

function shapeOf({ enum: values, properties }: Schema): string | undefined {
  const isSame = (shape: Schema) => isDeepStrictEqual([shape.enum, shape.properties], [values, properties]);
  return Object.entries(shapes).find(([, shape]) => isSame(shape))?.[0];
}

/** The sections whose fields this object has too. Of those that share a field, only the largest counts. */
function basesOf(schema: Schema, sections: Sections): Section[] {
  const fieldsOf = ({ properties = {} }: Schema) => Object.entries(properties);
  return Object.entries(sections)
    .filter(([, base]) => base !== schema && fieldsOf(base).length >= inheritedMin)
    .filter(([, base]) => fieldsOf(base).every(([name, one]) => isDeepStrictEqual(one, schema.properties?.[name])))
    .sort(([, a], [, b]) => fieldsOf(b).length - fieldsOf(a).length)
    .filter(
      ([, base], position, all) =>
        !all.slice(0, position).some(([, larger]) => fieldsOf(base).some(([name]) => larger.properties?.[name])),
    );
}

function alternativesOf({ items, anyOf = [] }: Schema): readonly Schema[] {
  return items === undefined ? anyOf : [items];
}

function nameIn(reference: string): string {
  return reference.slice(reference.lastIndexOf("/") + 1);
}
