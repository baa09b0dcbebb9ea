/**
 * The tables and lists of the reference pages. A name without a docstring is an error here, so that no item is empty.
 */
import type { Described } from "./declarations.ts";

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
export function exportsList(values: readonly Described[]): string {
  const items = values.map((one) => item(one.name + one.parameters, one));
  return withRemarks(items, values);
}

/** The methods and fields of an object. @param owner its usual name, such as `client` */
export function membersList(owner: string, members: readonly Described[]): string {
  const items = members.map((one) => memberItem(`${owner}.`, one));
  return withRemarks(items, members, `${owner}.`);
}

export function optionsList(options: readonly Described[]): string {
  return withRemarks(options.map(optionItem), options);
}

/** Lists the calls of one page, each with its options. An option that several calls share is described at the first. */
export class CallLists {
  readonly #common: readonly Described[];
  /** The call at which each option is described, by the text of its item. */
  readonly #firstCalls = new Map<string, string>();

  /** @param common the options that the page describes elsewhere */
  constructor(common: readonly Described[] = []) {
    this.#common = common;
  }

  /** @param prefix comes before each name, such as `client.` */
  of(prefix: string, calls: readonly Described[]): string {
    // Overloads have the same options, which follow the last of them.
    const items = calls.flatMap((call, at) => [
      memberItem(prefix, call),
      ...(calls[at + 1]?.name === call.name ? [] : this.#optionsOf(prefix, call.name, calls)),
    ]);
    return withRemarks(items, calls, prefix);
  }

  #optionsOf(prefix: string, name: string, calls: readonly Described[]): string[] {
    const options = calls.filter((call) => call.name === name).flatMap((call) => without(call.options(), this.#common));
    const own = new Set<string>();
    const shared = new Map<string, Set<string>>();
    for (const option of options) {
      const text = optionItem(option);
      const first = this.#firstCalls.get(text) ?? prefix + name;
      this.#firstCalls.set(text, first);
      if (first === prefix + name) own.add(text);
      else shared.set(first, (shared.get(first) ?? new Set<string>()).add(code(option.name)));
    }
    const others = [...shared].map(([first, names]) => `- ${[...names].join(", ")}: as for ${code(first)}.`);
    return [...own, ...others].map((line) => `  ${line}`);
  }
}

/** Adds a section below the list for each name that has remarks. Its overloads share that section. */
function withRemarks(items: readonly string[], all: readonly Described[], prefix = ""): string {
  const remarked = all.filter(({ remarks }) => remarks !== "");
  const sections = remarked.map(({ name, remarks }) => `#### ${code(prefix + name)}\n\n${remarks}`);
  return [items.join("\n"), ...new Set(sections)].join("\n\n");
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

function memberItem(prefix: string, member: Described): string {
  const { name, parameters, type } = member;
  return item(`${prefix}${name}${parameters}${type === "" || type === "void" ? "" : `: ${type}`}`, member);
}

function optionItem(option: Described): string {
  const { name, isOptional, parameters, type } = option;
  return item(`${name}${isOptional ? "?" : ""}: ${parameters === "" ? type : "function"}`, option);
}

function item(signature: string, described: Described): string {
  return `- ${code(signature)}. ${textOf(described)}`;
}

function textOf({ name, text, declaration }: Described): string {
  if (text === "") throw new Error(`${name} in ${declaration?.getSourceFile().fileName} has no docstring`);
  return text;
}
