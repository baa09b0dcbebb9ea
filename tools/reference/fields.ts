/**
 * The fields of a JSON Schema as a table, for docs/reference/routes.md.
 */
import { code } from "./markdown.js";
import { markdownOf, tableOf } from "./plain-text.js";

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

export function fieldsTable(schema: Schema): string[] {
  return tableOf(["field", "type", "meaning"], rowsOf(schema, ""));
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
  if (schema.$ref !== undefined) return linkTo(nameIn(schema.$ref));
  if (schema.items !== undefined) return `list of ${typeOf(schema.items)}`;
  const values = schema.enum ?? (schema.const === undefined ? undefined : [schema.const]);
  if (values !== undefined) return values.flatMap((one) => (one === null ? [] : code(String(one)))).join(", ");
  const types = schema.anyOf?.map(typeOf) ?? [schema.type ?? "JSON"].flat();
  return types.filter((type) => type !== "null" && type !== "").join(" or ");
}

/** The fields of a nested object follow their parent, as `Error.Message`. */
function rowsOf(schema: Schema, prefix: string): string[][] {
  const own = Object.entries(schema.properties ?? {}).flatMap(([name, field]) => {
    const title = code(prefix + name) + (schema.required?.includes(name) ? "" : "?");
    const meaning = markdownOf(field.description ?? "").replaceAll("\n", " ");
    return [[title, typeOf(field), meaning], ...rowsOf(field, `${prefix}${name}.`)];
  });
  return [...own, ...alternativesOf(schema).flatMap((part) => rowsOf(part, prefix))];
}

function alternativesOf({ items, anyOf = [] }: Schema): readonly Schema[] {
  return items === undefined ? anyOf : [items];
}

function nameIn(reference: string): string {
  return reference.slice(reference.lastIndexOf("/") + 1);
}
