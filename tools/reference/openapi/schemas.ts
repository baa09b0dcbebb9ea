/**
 * Generates the schemas of api/openapi.json from the types that api/contract.ts lists.
 *
 * Users generate clients from /openapi.json, so its schemas must keep their form.
 * Tags on a type or a member choose that form:
 *
 * - `@jsonType` gives the `type`. Without this tag, a number is an integer, and an `enum` or `const` has no `type`.
 *   `@jsonType object` leaves out the `additionalProperties` of an index signature.
 * - `@jsonAnyOf` writes a union such as `string | null` as `anyOf`, and not as a list in `type`.
 * - `@jsonFirst` lists the members that come first. Generated constructors take their arguments in the order of the members,
 *   and without this tag the inherited ones lead.
 */
import { join } from "node:path";
import { createGenerator } from "ts-json-schema-generator";
import type { ResponseName } from "../../../api/contract.js";
import { bodySchemas, type BodyName } from "../../../api/schemas/bodies.js";
import { schemaRules } from "./schema-rules.js";

/** A schema refers to these types by their component, and contains all others. A recursive type must be here. */
const components: Readonly<Record<string, ResponseName | BodyName>> = {
  AlarmOut: "Alarm",
  CallbackBody: "Callback",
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
};

/** The keywords that this file reads. All others pass unchanged. */
interface Schema {
  readonly $ref?: string | undefined;
  readonly description?: string | undefined;
  readonly type?: string | readonly string[] | undefined;
  readonly properties?: Schemas | undefined;
  readonly required?: readonly string[] | undefined;
  readonly additionalProperties?: Schema | true | undefined;
  readonly items?: Schema | undefined;
  readonly anyOf?: readonly Schema[] | undefined;
  readonly jsonType?: string | readonly string[] | undefined;
  readonly jsonAnyOf?: true | undefined;
  readonly jsonFirst?: string | undefined;
}
type Schemas = Readonly<Record<string, Schema>>;

/** The schemas of all bodies and responses, with their rules. */
export function generateSchemas(): object {
  return mapValues({ ...(bodySchemas as Schemas), ...generate() }, (schema, name) => ({
    ...schema,
    description: schemaRules[name]?.join("\n") ?? schema.description,
  }));
}

function generate(): Schemas {
  const generator = createGenerator({
    path: join(import.meta.dirname, "../../../api/contract.ts"),
    skipTypeCheck: true,
    sortProps: false,
    additionalProperties: true,
    extraTags: ["jsonType", "jsonAnyOf", "jsonFirst"],
  });
  const generated = generator.createSchema("Responses").definitions as Schemas;
  // `Json` is recursive, and a schema without keywords allows the same values.
  const definitions: Schemas = { ...generated, Json: { description: "Any JSON." } };
  const responses = definitions["Responses"]?.properties ?? {};
  return mapValues(responses, (response) => convert(expand(response, definitions), definitions));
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
  const { jsonType, jsonAnyOf, jsonFirst, description, additionalProperties, items, anyOf, ...keywords } = schema;
  const properties = schema.properties && inOrder(schema.properties, jsonFirst?.split(" ") ?? []);
  const inner = (part: Schema): Schema => convert(part, definitions);
  const type = jsonType ?? defaultType(schema);
  if (jsonAnyOf && typeof type === "object") return { description, anyOf: type.map((one) => ({ type: one })) };
  const hasOthers = typeof additionalProperties === "object" && jsonType !== "object";
  return {
    description,
    ...keywords,
    ...(properties && { properties: mapValues(properties, inner) }),
    required: schema.required && Object.keys(properties ?? {}).filter((name) => schema.required?.includes(name)),
    type,
    additionalProperties: hasOthers ? inner(additionalProperties) : undefined,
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
  return reference.replace("#/definitions/", "");
}

function mapValues(schemas: Schemas, change: (schema: Schema, name: string) => Schema): Schemas {
  return Object.fromEntries(Object.entries(schemas).map(([name, schema]) => [name, change(schema, name)]));
}
