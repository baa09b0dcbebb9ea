/** JSON of users. `1.0` and long decimals are kept as raw JSON, which `JSON.stringify` writes unchanged. */
import { isBytes, isReference } from "../../protocol/large-values.ts";
import { readableJson } from "../../runs/views/value-text.ts";

const { rawJSON, isRawJSON } = JSON as { rawJSON?: (text: string) => unknown; isRawJSON?: (it: unknown) => boolean };

export function readJson<T>(text: string): T {
  return JSON.parse(text, (_key, value: unknown, { source = "" }: { source?: string } = {}) =>
    typeof value === "number" && rawJSON && source !== String(value) ? rawJSON(source) : value,
  ) as T;
}

export function membersOf(value: unknown): [string, unknown][] {
  const isOneValue = isRawJSON?.(value) || isReference(value) || isBytes(value);
  return typeof value === "object" && value !== null && !isOneValue ? Object.entries(value) : [];
}

export function excerpt(value: unknown, lengthMax = 80): string {
  const text = readableJson(JSON.stringify(value ?? null));
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text;
}

/** Reads the value that a person has typed into a field. */
export function valueOf(text: string): unknown {
  try {
    return text.trim() === "" ? undefined : readJson(text);
  } catch {
    throw new Error('This is not valid JSON. A text needs quotes, as in "yes".');
  }
}
