/**
 * Reads the standard input and files as people save them: with or without a byte order mark, `\r`, and a last line end.
 */
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline/promises";
import { addAbortSignal } from "node:stream";
import { UsageError } from "../errors.ts";
import type { Invocation } from "../invocation.ts";
import { visible } from "../output/text.ts";

/** The maximum length of an input line. The service accepts no value of this size. */
const lineLengthMax = 4 * 1024 * 1024;

/** @throws UsageError if there is no pipe or file, or no UTF-8 in it */
export async function* inputLines({ stdin, stop }: Invocation): AsyncGenerator<string> {
  if (stdin.isTTY) throw new UsageError("there is nothing to read", "Give a value, or a pipe: … | slct …");
  const decoder = new TextDecoder("utf-8", { fatal: true });
  let rest = "";
  for await (const bytes of addAbortSignal(stop.signal, stdin) as AsyncIterable<Uint8Array>) {
    const lines = (rest + decoded(() => decoder.decode(bytes, { stream: true }))).split("\n");
    rest = lines.pop() ?? "";
    if (rest.length > lineLengthMax) throw new UsageError(`a line has more than ${lineLengthMax} characters`);
    for (const line of lines) yield line.replace(/\r$/, "");
  }
  rest += decoded(() => decoder.decode());
  if (rest !== "") yield rest.replace(/\r$/, "");
}

/** A small file, without white space around it. With `fatal` it must be UTF-8 throughout. @throws UsageError */
export function readText(file: string, { fatal = false } = {}): string {
  try {
    const bytes = readFileSync(file);
    return decoded(() => new TextDecoder("utf-8", { fatal }).decode(bytes)).trim();
  } catch (error) {
    throw new UsageError(`${file} cannot be read: ${(error as Error).message}`);
  }
}

/** Asks the person at the terminal. Scripts are not asked. Ctrl-C and Ctrl-D mean no. */
export async function confirm(question: string, { stdin, stderr, stop }: Invocation): Promise<boolean> {
  if (!stdin.isTTY) return true;
  stderr.write(`${visible(question)} (y/n) `);
  const terminal = createInterface({ input: stdin, signal: stop.signal });
  const response = await terminal[Symbol.asyncIterator]().next();
  terminal.close();
  return !response.done && /^y/i.test(response.value);
}

/** @throws UsageError if `decode` finds no UTF-8 */
export function decoded(decode: () => string): string {
  try {
    return decode();
  } catch {
    throw new UsageError("the input is not UTF-8", "Convert it first, for example: iconv -f UTF-16 -t UTF-8");
  }
}
