/**
 * Text of users in a terminal: control characters are shown, not obeyed, and columns are as wide as they look.
 */
import stringWidth from "string-width";

/** Control characters, and marks that change the direction of what follows. */
const hidden = /[\u0000-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/** `text` in one line, with escapes as in JSON for what a terminal would obey. */
export function visible(text: string): string {
  return text.replace(hidden, (char) => {
    if (char === "\n") return "\\n";
    if (char === "\t") return "\\t";
    return `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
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

/** Formats a time as {@link ageText} does, but more finely below ten seconds: `84 ms`, `2.1 s`. */
export function spanText(ms: number): string {
  if (ms < 1000) return `${Math.max(0, Math.floor(ms))} ms`;
  return ms < 10_000 ? `${(Math.floor(ms / 100) / 10).toFixed(1)} s` : ageText(ms);
}

export function timeText(ms: number): string {
  return new Date(ms).toJSON() ?? "never";
}

/** The visible text, with `…` in place of what does not fit into so many columns. */
export function cut(text: string, columns: number): string {
  const shown = visible(text);
  if (stringWidth(shown) <= columns) return shown;
  let kept = "";
  let left = columns - 1;
  for (const char of shown) {
    if ((left -= stringWidth(char)) < 0) break;
    kept += char;
  }
  return `${kept}…`;
}

/** The visible text in lines, broken at spaces. A longer word stays whole. The last of `linesMax` lines is cut. */
export function wrapped(text: string, columns: number, linesMax = Infinity): string[] {
  const [first = "", ...words] = visible(text).split(" ");
  const lines = [first];
  for (const word of words) {
    const line = `${lines.at(-1)} ${word}`;
    if (stringWidth(line) <= columns) lines[lines.length - 1] = line;
    else if (lines.push(word) > linesMax) return [...lines.slice(0, -2), line].map((one) => cut(one, columns));
  }
  return linesMax === Infinity ? lines : lines.map((line) => cut(line, columns));
}
