/**
 * Turns texts that were written for a terminal or for OpenAPI into Markdown.
 */

/** Flags become code, and characters that Markdown would interpret are escaped. Code in backticks stays as it is. */
export function markdownOf(text: string): string {
  const convert = (plain: string) =>
    plain.replace(/[<*$]/g, "\\$&").replace(/(?<![\w-])(--[a-z][a-z-]*|-o json)/g, "`$1`");
  return text
    .split("`")
    .map((part, n) => (n % 2 === 0 ? convert(part) : part))
    .join("`");
}

/** The lines of a table and an empty line, or nothing if there are no rows. */
export function tableOf(head: readonly string[], rows: readonly (readonly string[])[]): string[] {
  if (rows.length === 0) return [];
  const line = (cells: readonly string[]) => `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  return [line(head), `|${"---|".repeat(head.length)}`, ...rows.map(line), ""];
}

export function codeOf(text: string): string {
  return `\`${text}\``;
}
