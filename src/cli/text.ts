/**
 * Text of users in a terminal: control characters are shown, not obeyed, and columns are as wide as they look.
 */
import stringWidth from "string-width";

/** Control characters, and marks that change the direction of what follows. */
const hidden = /[\u0000-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/** `text` in one line, with escapes as in JSON for what a terminal would obey. */
export function visible(text: string): string {
  return text.replace(hidden, (char) =>
    char === "\n" ? "\\n" : char === "\t" ? "\\t" : `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Rows with aligned columns, two spaces apart. The last column is not padded. */
export function aligned(rows: readonly (readonly string[])[]): string[] {
  const shown = rows.map((row) => row.map(visible));
  const widths = (shown[0] ?? []).map((_, column) =>
    shown.reduce((widest, row) => Math.max(widest, stringWidth(row[column] ?? "")), 0),
  );
  const pad = (cell: string, column: number) => cell + " ".repeat((widths[column] ?? 0) - stringWidth(cell));
  return shown.map((row) => row.map(pad).join("  ").trimEnd());
}

export function sizeText(bytes: number): string {
  return bytes < 2 ** 30 ? `${(bytes / 2 ** 20).toFixed(1)} MiB` : `${(bytes / 2 ** 30).toFixed(1)} GiB`;
}

const units = [
  ["d", 86_400_000, 2 * 86_400_000],
  ["h", 3_600_000, 2 * 3_600_000],
  ["min", 60_000, 2 * 60_000],
  ["s", 1000, 0],
] as const;

/** A length of time in one unit: `14 s`, `41 min`, `26 h`, `3 d`. */
export function ageText(ms: number): string {
  const [unit, size] = units.find(([, , from]) => ms >= from) ?? ["s", 1000];
  return `${Math.max(0, Math.floor(ms / size))} ${unit}`;
}
