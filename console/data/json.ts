/** JSON of users. `1.0` and long decimals are kept as raw JSON, which `JSON.stringify` writes unchanged. */
const { rawJSON, isRawJSON } = JSON as { rawJSON?: (text: string) => unknown; isRawJSON?: (it: unknown) => boolean };

export function readJson<T>(text: string): T {
  return JSON.parse(text, (_key, value: unknown, { source = "" }: { source?: string } = {}) =>
    typeof value === "number" && rawJSON && source !== String(value) ? rawJSON(source) : value,
  ) as T;
}

export const membersOf = (value: unknown): [string, unknown][] =>
  typeof value === "object" && value !== null && !isRawJSON?.(value) ? Object.entries(value) : [];

export function excerpt(value: unknown, lengthMax = 80): string {
  const text = JSON.stringify(value ?? null);
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text;
}

/** What a person has typed into a field. */
export function valueOf(text: string): unknown {
  try {
    return text.trim() === "" ? undefined : readJson(text);
  } catch {
    throw new Error('This is not valid JSON. A text needs quotes, as in "yes".');
  }
}
