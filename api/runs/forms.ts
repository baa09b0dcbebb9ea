/**
 * The routes for runs give and take forms only with the header `Slct-Forms`. All other callers have the plain view.
 */
import { formsHeader, plainText, withoutForms } from "../../protocol/forms.ts";
import type { Json } from "../../protocol/http/responses.ts";
import type { Asked } from "../wire/query.ts";

const valueFields = ["Input", "Output", "Data", "Value", "Reason", "Details", "Error"];
const header = formsHeader.toLowerCase();

export function knowsForms({ headers }: Asked): boolean {
  return headers[header] === "1";
}

/** The JSON text of a response, as this caller gets it. */
export function inViewOf<Text extends string | Buffer>(req: Asked, text: Text): Text | string {
  return knowsForms(req) || !text.includes('"$slct"') ? text : plainText(JSON.parse(text.toString()));
}

/**
 * Escapes the objects in the values of a body that only look like forms.
 * @param parse reads a value of the body, which is still text
 */
export function withEscapedValues<Body extends object>(
  body: Body,
  parse: (raw: unknown, where: string) => Json | undefined,
): Body {
  const fields: Record<string, unknown> = { ...(body as object) };
  for (const name of valueFields) {
    const raw = fields[name];
    // A key may be written with escapes.
    const mayHaveKey = raw instanceof Uint8Array && /\$slct|\\u00/.test(Buffer.from(raw).toString("latin1"));
    if (mayHaveKey) fields[name] = Buffer.from(JSON.stringify(withoutForms(parse(raw, name) ?? null)));
  }
  for (const name of ["Start", "Error"]) {
    const inner = fields[name];
    if (typeof inner === "object" && inner && !(inner instanceof Uint8Array))
      fields[name] = withEscapedValues(inner, parse);
  }
  return fields as Body;
}
