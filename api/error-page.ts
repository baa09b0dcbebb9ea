/**
 * `/problems/{code}`: the page to which the `type` of an error leads. Nodes and hosts serve it without a token.
 */
import { errorCodes, SlctError } from "../protocol/errors.ts";
import { problems } from "./error-table.ts";

export const errorPageRoute = "/problems/:code";
export const errorPageType = "text/plain; charset=utf-8";

/** @throws SlctError `not_found` for an unknown code */
export function errorPage(name: string): string {
  const code = errorCodes.find((known) => known === name);
  if (code === undefined) throw new SlctError("not_found", `There is no error code ${JSON.stringify(name)}.`);
  const { title, status, meaning, remedy } = problems[code];
  const paragraphs = [
    title,
    `Code: ${code}\nStatus: ${status}`,
    `Meaning: ${withoutLinks(meaning)}`,
    `What to do: ${withoutLinks(remedy)}`,
    "The manual lists all codes in docs/api/errors.md.",
  ];
  return `${paragraphs.join("\n\n")}\n`;
}

/** A node does not serve the manual, so its links would lead nowhere. */
function withoutLinks(markdown: string): string {
  return markdown.replace(/\[([^\]]*)\]\([^)]*\)/g, "$1");
}
