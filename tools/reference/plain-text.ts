/**
 * Turns texts that were written for a terminal or for OpenAPI into Markdown.
 */
import { table } from "./markdown.ts";

/** Flags become code, and characters that Markdown would interpret are escaped. Code in backticks stays as it is. */
export function markdownOf(text: string): string {
  const convert = (plain: string) =>
    plain.replace(/[<*$]/g, "\\$&").replace(/(?<![\w-])(--[a-z][a-z-]*|-o json)/g, "`$1`");
  return text
    .split("`")
    .map((part, n) => (n % 2 === 0 ? convert(part) : part))
    .join("`");
}

/** Turns each path such as `docs/backup.md#restore` into a link, for a page in docs/reference/. */
export function withLinks(page: string): string {
  return page.replace(/docs\/([\w/-]+\.md)(#[\w-]+)?/g, "[$1](../$1$2)");
}

/** A table and an empty line, or nothing if there are no rows. */
export function tableOf(head: readonly string[], rows: readonly (readonly string[])[]): string[] {
  return rows.length === 0 ? [] : [table(head, rows), ""];
}
