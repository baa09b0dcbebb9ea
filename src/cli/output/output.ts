/**
 * Prints results: tables for people, JSON lines or names for programs.
 */
import { styleText } from "node:util";
import type { Invocation, OutputStream } from "../invocation.ts";
import { writeJson } from "./json.ts";
import { aligned, visible } from "./text.ts";

export const formats = ["table", "json", "name"] as const;
export type Format = (typeof formats)[number];

/** Columns of a table, by their title. */
export type Columns<T> = Readonly<Record<string, (item: T) => string>>;

/** The width of text that is cut to fit. A terminal may have more columns. */
const columnsMin = 100;
const clearScreen = "\u001b[H\u001b[2J";

export class Output {
  readonly format: Format;
  readonly #stream: OutputStream;
  readonly #stderr: OutputStream;
  readonly #env: Invocation["env"];

  constructor({ stdout, stderr, env }: Invocation, format: Format) {
    this.#stream = stdout;
    this.#stderr = stderr;
    this.#env = env;
    this.format = format;
  }

  get isTerminal(): boolean {
    return this.#stream.isTTY === true;
  }

  get columns(): number {
    return Math.max(columnsMin, this.#stream.columns ?? 0);
  }

  /** A list in the format that the user wants. JSON has one line for each item. */
  list<T>(items: readonly T[], columns: Columns<T>, nameOf: (item: T) => string, titled = true): string {
    if (this.format === "json") return lines(items.map((item) => writeJson(item)));
    if (this.format === "name") return lines(items.map((item) => this.plain(nameOf(item))));
    if (items.length === 0) return "";
    const titles = Object.keys(columns);
    const [head = "", ...rows] = aligned([
      titles,
      ...items.map((item) => titles.map((title) => columns[title]?.(item) ?? "")),
    ]);
    return lines(titled ? [this.styled("bold", head), ...rows] : rows);
  }

  /** Prints what a command has done: the response as JSON, the name, or a sentence. */
  done(response: unknown, name: string, sentence = name): Promise<void> {
    if (this.format === "json") return this.json(response);
    return this.write(`${this.plain(this.format === "name" ? name : sentence)}\n`);
  }

  /** Only terminals get colours, and only without `NO_COLOR`. */
  styled(style: "bold" | "green" | "red", text: string): string {
    const isWanted = this.isTerminal && !this.#env["NO_COLOR"] && this.#env["TERM"] !== "dumb";
    return isWanted ? styleText(style, text) : text;
  }

  /** Text of users: as it is for programs, and with escapes for a terminal. */
  plain(text: string): string {
    return this.isTerminal ? visible(text) : text;
  }

  /** Resolves when the text is written. @throws Error if nobody reads it any longer (`EPIPE`) */
  write(text: string | Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#stream.write(text, (error) => (error ? reject(error) : resolve()));
    });
  }

  /** Writes to the standard error, so that the text does not mix with results. */
  warn(text: string): void {
    this.#stderr.write(text);
  }

  /** A value as one line of JSON. */
  json(value: unknown): Promise<void> {
    return this.write(`${writeJson(value)}\n`);
  }

  /** A text that replaces the last one, in a terminal. */
  screen(text: string, watched: boolean): Promise<void> {
    return this.write(watched && this.isTerminal ? clearScreen + text : text);
  }
}

function lines(texts: readonly string[]): string {
  return texts.map((text) => `${text}\n`).join("");
}
