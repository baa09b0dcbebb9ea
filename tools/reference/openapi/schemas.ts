/**
 * Generates the schemas of api/openapi.json from the types that api/contract.ts lists.
 *
 * Users generate clients from /openapi.json, so its schemas must keep their form.
 * Tags on a type or a member choose that form:
 *
 * - `@jsonType` gives the `type`. Without this tag, a number is an integer, and an `enum` or `const` has no `type`.
 *   `@jsonType object` leaves out the `additionalProperties` of an index signature.
 * - `@jsonStrict` makes the node refuse a body with an unknown name.
 * - `@jsonAnyOf` writes a union such as `string | null` as `anyOf`, and not as a list in `type`.
 * - `@jsonFirst` lists the members that come first. Generated constructors take their arguments in the order of the members,
 *   and without this tag the inherited ones lead, those of the last base type first.
 */
import { join } from "node:path";
import { createGenerator } from "ts-json-schema-generator";
import type { BodyName, ResponseName } from "../../../api/contract.ts";
import { schemaRules } from "./schema-rules.ts";

/** A schema refers to these types by their component, and contains all others. A recursive type must be here. */
const components: Readonly<Record<string, ResponseName | BodyName>> = {
  AlarmOut: "Alarm",
  CaseOut: "CaseOut",
  ChannelOut: "Channel",
  ErrorOut: "RunError",
  EventOut: "Event",
  Delivery: "HandOut",
  LeaseOut: "Lease",
  LimitWaitOut: "RunLimit",
  NodeOut: "Node",
  PutAnswerOut: "PutAnswer",
  RecordOut: "RunRecord",
  ResultOut: "Result",
  SelectOut: "SelectOut",
  SpawnedOut: "Spawned",
  StateOut: "State",

  BoundBody: "Bound",
  CallbackBody: "Callback",
  CaseBody: "Case",
  IfBody: "If",
  JournalBody: "Journal",
  LimitBody: "Limit",
  MakeBody: "Make",
  NeedBody: "Need",
  RestBody: "Rest",
  SelectBody: "Select",
  SpawnBody: "Spawn",
  BatchItem: "BatchItem",
  CloseItem: "CloseItem",
  LinesItem: "LinesItem",
  SendItem: "SendItem",
  StartBody: "StartBody",
};

/** The keywords that this file reads. All others pass unchanged. */
interface Schema {
  readonly $ref?: string | undefined;
  readonly description?: string | undefined;
  readonly type?: string | readonly string[] | undefined;
  readonly properties?: Schemas | undefined;
  readonly required?: readonly string[] | undefined;
  readonly additionalProperties?: Schema | boolean | undefined;
  readonly items?: Schema | undefined;
  readonly anyOf?: readonly Schema[] | undefined;
  readonly jsonType?: string | readonly string[] | undefined;
  readonly jsonAnyOf?: true | undefined;
  readonly jsonStrict?: true | undefined;
  readonly jsonFirst?: string | undefined;
}
type Schemas = Readonly<Record<string, Schema>>;

/** The schemas of all bodies and responses, with their rules. */
export function generateSchemas(): object {
  const generator = createGenerator({
    path: join(import.meta.dirname, "../../../api/contract.ts"),
    skipTypeCheck: true,
    sortProps: false,
    additionalProperties: true,
    extraTags: ["jsonType", "jsonAnyOf", "jsonFirst", "jsonStrict"],
  });
  const generated = {
    ...generator.createSchema("Bodies").definitions,
    ...generator.createSchema("Responses").definitions,
  };
  // `Json` is recursive, and a schema without keywords allows the same values.
  const definitions = { ...generated, Json: { description: "Any JSON." } } as Schemas;
  const named = { ...definitions["Bodies"]?.properties, ...definitions["Responses"]?.properties };
  return mapValues(named, (one, name) => {
    const schema = convert(expand(one, definitions), definitions);
    return { ...schema, description: schemaRules[name]?.join("\n") ?? schema.description };
  });
}

/** Replaces a reference with the schema that it names. The comment and the tags of the member win. */
function expand({ $ref, ...own }: Schema, definitions: Schemas): Schema {
  return $ref === undefined ? own : { ...definitions[nameIn($ref)], ...own };
}

/** Turns a schema of the generator into one for /openapi.json. */
function convert(schema: Schema, definitions: Schemas): Schema {
  if (schema.$ref !== undefined) {
    const component = components[nameIn(schema.$ref)];
    if (component === undefined) return convert(expand(schema, definitions), definitions);
    return { ...schema, $ref: `#/components/schemas/${component}` };
  }
  const [first, second, ...more] = schema.anyOf ?? [];
  if (first?.type === "array" && second?.type === "null" && more.length === 0)
    return convert({ ...schema, ...first, anyOf: undefined, type: ["array", "null"] }, definitions);
  const { jsonType, jsonAnyOf, jsonFirst, jsonStrict, description, additionalProperties, items, anyOf, ...keywords } =
    schema;
  const properties = schema.properties && inOrder(schema.properties, jsonFirst?.split(" ") ?? []);
  const inner = (part: Schema): Schema => convert(part, definitions);
  const type = jsonType ?? defaultType(schema);
  if (jsonAnyOf && typeof type === "object") return { description, anyOf: type.map((one) => ({ type: one })) };
  const hasOthers = typeof additionalProperties === "object" && jsonType !== "object";
  const others = hasOthers ? inner(additionalProperties) : undefined;
  return {
    description,
    ...keywords,
    ...(properties && { properties: mapValues(properties, inner) }),
    required: schema.required && Object.keys(properties ?? {}).filter((name) => schema.required?.includes(name)),
    type,
    additionalProperties: jsonStrict ? false : others,
    items: items && inner({ ...items, jsonAnyOf }),
    anyOf: anyOf?.map(inner),
  };
}

function inOrder(properties: Schemas, first: readonly string[]): Schemas {
  return { ...Object.fromEntries(first.map((name) => [name, {}])), ...properties };
}

function defaultType(schema: Schema): Schema["type"] {
  if (schema.type === undefined || "enum" in schema || "const" in schema) return undefined;
  const narrow = (type: string): string => (type === "number" ? "integer" : type);
  return typeof schema.type === "string" ? narrow(schema.type) : schema.type.map(narrow);
}

function nameIn(reference: string): string {
  return decodeURIComponent(reference.replace("#/definitions/", ""));
}

function mapValues(schemas: Schemas, change: (schema: Schema, name: string) => Schema): Schemas {
  return Object.fromEntries(Object.entries(schemas).map(([name, schema]) => [name, change(schema, name)]));
}
