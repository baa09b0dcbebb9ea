/**
 * The value that a command gives to a run: its argument, a file, or the standard input. It may be a large value.
 */
import { createReadStream } from "node:fs";
import { addAbortSignal } from "node:stream";
import { Option } from "@commander-js/extra-typings";
import { valueBytesMax } from "../../../protocol/large-values.ts";
import { byteCountText } from "../../../runs/views/value-text.ts";
import type { Json } from "../../../sdk/client.ts";
import { key } from "./arguments.ts";
import { UsageError } from "../errors.ts";
import { decoded } from "./input.ts";
import type { Invocation } from "../invocation.ts";
import { inputOf } from "../output/json.ts";

export interface ValueFlags {
  readonly file?: string;
  readonly text?: true;
  readonly bytes?: true;
}

export const fileOption = () =>
  new Option("--file <file>", "read the value from this file, or with - from the standard input").argParser(key);

export const bytesOption = () => new Option("--bytes", "the file is the value as bytes, not JSON").conflicts("text");

/** Undefined if the command has no value. @throws UsageError */
export async function runValueOf(
  written: string | undefined,
  { file, text, bytes }: ValueFlags,
  invocation: Invocation,
): Promise<Json | Uint8Array | undefined> {
  if (file === undefined) {
    if (bytes) throw new UsageError("--bytes needs --file");
    return written === undefined || text ? written : inputOf(written);
  }
  if (written !== undefined) throw new UsageError("give a value or --file, not both");
  const content = await readAll(file, invocation);
  // The client would store a Buffer as its JSON.
  if (bytes) return new Uint8Array(content.buffer, content.byteOffset, content.length);
  const whole = decoded(() => new TextDecoder("utf-8", { fatal: true }).decode(content));
  return text ? whole : inputOf(whole);
}

async function readAll(file: string, { stdin, stop }: Invocation): Promise<Buffer> {
  if (file === "-" && stdin.isTTY) throw new UsageError("there is nothing to read", "Give a pipe: … | slct …");
  const name = file === "-" ? "the input" : file;
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    const stream = addAbortSignal(stop.signal, file === "-" ? stdin : createReadStream(file));
    for await (const chunk of stream as AsyncIterable<Buffer>) {
      if ((length += chunk.length) > valueBytesMax) break;
      chunks.push(chunk);
    }
  } catch (error) {
    throw new UsageError(`${name} cannot be read: ${(error as Error).message}`);
  }
  if (length <= valueBytesMax) return Buffer.concat(chunks, length);
  const advice = "Split it, or store it elsewhere and give the run its name.";
  throw new UsageError(`${name} is too large: a value has at most ${byteCountText(valueBytesMax)}`, advice);
}
