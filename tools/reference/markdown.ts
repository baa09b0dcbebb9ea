/**
 * The tables of the reference pages. A name without a docstring is an error here, so that no row is empty.
 */
import type { Described } from "./declarations.js";

/** @param parts paragraphs, headings and tables */
export function page(title: string, source: string, ...parts: readonly string[]): string {
  const note = `This page is generated from ${source}. \`REWRITE=1 npx vitest run test/check/reference\` writes it again.`;
  return `${[`# ${title}`, note, ...parts].join("\n\n")}\n`;
}

export function table(columns: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  return [line(columns), `|${"---|".repeat(columns.length)}`, ...rows.map(line)].join("\n");
}

/** Functions, classes and constants. */
export function exportsTable(values: readonly Described[]): string {
  const rows = values.map((one) => [code(one.name + one.parameters), textOf(one)]);
  return withRemarks(table(["export", "description"], rows), values);
}

/** The methods and fields of an object. @param owner its usual name, such as `client` */
export function membersTable(owner: string, members: readonly Described[]): string {
  const rows = members.map((one) => [code(`${owner}.${one.name}${one.parameters}`), code(one.type), textOf(one)]);
  return withRemarks(table(["name", "gives", "description"], rows), members, `${owner}.`);
}

export function optionsTable(options: readonly Described[]): string {
  const rows = options.map((one) => [optionName(one), optionType(one), textOf(one)]);
  return withRemarks(table(["option", "type", "description"], rows), options);
}

/** The options of several calls. One that they share has one row. @param except those that the page has elsewhere */
export function callOptionsTable(calls: readonly Described[], except: readonly Described[] = []): string {
  const rows = new Map<unknown, { readonly option: Described; readonly takers: Set<string> }>();
  for (const call of calls) {
    for (const option of without(call.options(), except)) {
      const row = rows.get(option.declaration) ?? { option, takers: new Set() };
      rows.set(option.declaration, row);
      row.takers.add(code(call.name));
    }
  }
  const cells = [...rows.values()].map(({ option, takers }) => [
    optionName(option),
    [...takers].join(", "),
    optionType(option),
    textOf(option),
  ]);
  const options = [...rows.values()].map(({ option }) => option);
  return withRemarks(table(["option", "of", "type", "description"], cells), options);
}

/** Adds a section below the table for each name that has remarks. Its overloads share that section. */
function withRemarks(rendered: string, all: readonly Described[], prefix = ""): string {
  const remarked = all.filter(({ remarks }) => remarks !== "");
  const sections = remarked.map(({ name, remarks }) => `#### ${code(prefix + name)}\n\n${remarks}`);
  return [rendered, ...new Set(sections)].join("\n\n");
}

export function without(all: readonly Described[], others: readonly Described[]): Described[] {
  return all.filter((one) => !others.some(({ declaration }) => declaration === one.declaration));
}

/** Sorts members into sections, in the order of their names. @throws Error unless the sections name exactly these members */
export function sectionsOf(
  members: readonly Described[],
  sections: Readonly<Record<string, string>>,
): (readonly [heading: string, members: Described[]])[] {
  const named = Object.values(sections).flatMap((names) => names.split(" "));
  const known = members.map(({ name }) => name);
  const wrong = [...known.filter((name) => !named.includes(name)), ...named.filter((name) => !known.includes(name))];
  if (wrong.length > 0) throw new Error(`correct the sections in tools/reference/ for: ${wrong.join(", ")}`);
  return Object.entries(sections).map(([heading, names]) => [
    heading,
    names.split(" ").flatMap((name) => members.filter((one) => one.name === name)),
  ]);
}

export function code(text: string): string {
  return text === "" ? "" : `\`${text}\``;
}

function optionName({ name, isOptional }: Described): string {
  return isOptional ? code(name) : `${code(name)} (required)`;
}

function optionType({ parameters, type }: Described): string {
  return code(parameters === "" ? type : "function");
}

function textOf({ name, text, declaration }: Described): string {
  if (text === "") throw new Error(`${name} in ${declaration?.getSourceFile().fileName} has no docstring`);
  return text;
}
