/**
 * Turns the docstring of a declaration into Markdown: one line without its examples, and its remarks.
 */
import ts from "typescript";

/** Empty if the declaration has no docstring. */
export function docstringOf(declaration: ts.Node | undefined): string {
  const comments = declaration ? ts.getJSDocCommentsAndTags(declaration).filter(ts.isJSDoc) : [];
  const parts = comments.flatMap(({ comment, tags = [] }) => [textOf(comment), ...tags.map(tagText)]);
  return oneLine(parts.join(" ").replace(/```[^]*?```/g, ""));
}

/** The text of the tag `@remarks`, with its paragraphs and lists. It has the rules that do not fit into one line. */
export function remarksOf(declaration: ts.Node | undefined): string {
  const tags = declaration ? ts.getJSDocTags(declaration) : [];
  const remarks = tags.filter(({ tagName }) => tagName.text === "remarks");
  return remarks.map(({ comment }) => textOf(comment).trim()).join("\n\n");
}

export function oneLine(text: string): string {
  return text.replace(/\s+/g, " ").trim();
}

function textOf(comment: ts.JSDoc["comment"]): string {
  const text = (ts.getTextOfJSDocComment(comment) ?? "").replace(/\{@link[\s*]+([^\s}]+)\s*\}/g, "`$1`");
  // The pages are in docs/reference/.
  return text.replace(/\bdocs\/(sdk\/[\w-]+\.md)/g, "[$&](../$1)");
}

/** A link to the page of docs/sdk/ that the tag names. Other references are for readers of the source. */
function linkOf(tag: ts.JSDocSeeTag): string {
  const [, page, anchor = ""] = /docs\/sdk\/([\w-]+\.md)(#[\w-]+)?/.exec(tag.getText()) ?? [];
  return page === undefined ? "" : `See [${page}](../sdk/${page}${anchor}).`;
}

function tagText(tag: ts.JSDocTag): string {
  if (ts.isJSDocSeeTag(tag)) return linkOf(tag);
  const text = textOf(tag.comment).replace(/\.?$/, ".");
  if (ts.isJSDocParameterTag(tag)) return `\`${tag.name.getText()}\`: ${text}`;
  // The table of errors says which class a code has.
  if (ts.isJSDocThrowsTag(tag)) return `Throws ${text.replace(/SlctError (?=`)/g, "")}`;
  return ts.isJSDocReturnTag(tag) ? `Returns ${text}` : "";
}
