/**
 * Gives a body that the node has built itself the form in which json/reader.ts returns one: JSON of users is text.
 */
import type { BodyName } from "../contract.js";
import { checkBody } from "./checks.js";
import { fieldsOf, type Field } from "./fields.js";
import { compactJson, type Envelope, type JsonLimits } from "./json/reader.js";

/**
 * The body must fit its schema, because parts of it come from a client. Its values must be within the limits of a body,
 * because a worker has to send them back.
 *
 * @throws SlctError `bad_request`, `too_deep`, `too_many`, `unsafe_number`
 */
export function withRawValues<Body extends object>(name: BodyName, body: Body, limits: JsonLimits): Body {
  const converted = (value: unknown, inside: Field["inside"], depth: number): unknown => {
    if (value === undefined) return value;
    if (inside === "opaque") {
      const jsonDepthMax = limits.jsonDepthMax - depth;
      return compactJson(Buffer.from(JSON.stringify(value)), { jsonDepthMax, jsonValuesMax: limits.jsonValuesMax });
    }
    if (Array.isArray(value))
      return value.map((item) => converted(item, inside === "opaques" ? "opaque" : inside, depth + 1));
    if (typeof value !== "object" || value === null) return value;
    if (typeof inside === "string") return converted(value, "opaque", depth);
    const fields: Record<string, unknown> = {};
    for (const [key, field] of Object.entries(value))
      fields[key] = converted(field, inside.exact.get(key)?.inside ?? "plain", depth + 1);
    return fields;
  };
  return checkBody(name, converted(body, fieldsOf(name), 0) as Envelope) as Body;
}
