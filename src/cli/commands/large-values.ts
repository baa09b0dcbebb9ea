/**
 * `slct value get` and `slct value sweep`: the store for large values.
 */
import { createWriteStream, statSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { pipeline } from "node:stream/promises";
import { buffer } from "node:stream/consumers";
import type { Command } from "@commander-js/extra-typings";
import { isBytes, type SweepOut, type ValueCountOut } from "../../../protocol/large-values.ts";
import { countText } from "../../../runs/views/phrase.ts";
import { byteCountText } from "../../../runs/views/value-text.ts";
import type { Codecs } from "../../../sdk/client.ts";
import { randomHex } from "../../../sdk/client/http/request.ts";
import { key } from "../input/arguments.ts";
import { download } from "../states/download.ts";
import { exits, Stopped, UsageError } from "../errors.ts";
import { act, type Shell } from "../shell.ts";
import { ageText, visible } from "../output/text.ts";

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** A sweep reads all records, and the node responds at its end. */
const sweepMsMax = 3_600_000;
/** A sweep that fails later than this is not asked for again. */
const retryMsMax = 5000;

/** A node needs ten seconds to find out that its store hangs, and the command must wait for that response. */
const answerMsMax = 20_000;

export function addLargeValues(program: Command): void {
  const value = program.command("value").description("fetch large values, and delete those that no run needs");
  value
    .command("get <key>")
    .description("print a large value: its JSON, or its bytes as they are")
    .option("--out <file>", "write it to this file", key)
    .action(act((shell, text, { out }) => get(shell, text, out)));
  value
    .command("sweep")
    .description("delete the large values that no run has needed for --values-keep. The leader does so daily")
    .option("--dry-run", "only count the values")
    .action(act((shell, { dryRun = false }) => sweep(shell, dryRun)));
}

async function get(shell: Shell, text: string, file: string | undefined): Promise<void> {
  const { requester, codecs, signal } = shell;
  if (file !== undefined && statSync(file, { throwIfNoEntry: false })?.isFile() === false)
    throw new UsageError(`${file} is not a file`, "Without --out, the value is printed.");
  const mayRepeat = file !== undefined || codecs.length > 0;
  await shell.patient();
  await download(requester.transport, text, { signal, mayRepeat, timeoutMs: answerMsMax }, async ({ chunks }) => {
    const content = codecs.length === 0 ? chunks : [await decoded(await buffer(chunks), codecs)];
    await (file === undefined ? print(shell, content) : save(file, content));
  });
}

/** A key does not say which codec has made its value, so each one is tried. */
async function decoded(bytes: Uint8Array, codecs: Codecs): Promise<Uint8Array> {
  const reasons: string[] = [];
  for (const codec of codecs) {
    try {
      const text = await codec.decode(bytes);
      const value: unknown = JSON.parse(text);
      return isBytes(value) ? Buffer.from(value.base64, "base64") : Buffer.from(text);
    } catch (error) {
      // The message of the parser would repeat a part of the value.
      reasons.push(`${codec.name}: ${error instanceof SyntaxError ? "the result is not JSON" : String(error)}`);
    }
  }
  const advice = "If the value is not encoded, leave out --codec.";
  throw new Stopped(exits.data, "no codec can decode this value", ...reasons, advice);
}

/** A terminal would obey control characters, so it gets escapes for them. */
async function print({ out }: Shell, content: Chunks): Promise<void> {
  const decoder = out.isTerminal ? new TextDecoder() : undefined;
  for await (const chunk of content)
    await out.write(decoder ? visible(decoder.decode(chunk, { stream: true })) : chunk);
  if (decoder) await out.write(`${decoder.decode()}\n`);
}

/** Replaces `file` only by a whole value. */
async function save(file: string, content: Chunks): Promise<void> {
  const partial = `${file}.${randomHex(4)}.partial`;
  try {
    await pipeline(content, createWriteStream(partial, { mode: 0o600 }));
    await rename(partial, file);
  } finally {
    await rm(partial, { force: true });
  }
}

async function sweep({ requester, out, signal }: Shell, dryRun: boolean): Promise<void> {
  const call = { method: "POST", path: "/value/sweep", query: { dryRun }, waitMs: sweepMsMax, signal } as const;
  const deadlineMs = performance.now() + retryMsMax;
  const onRetry = (error: Error) => {
    if (performance.now() > deadlineMs) throw error;
  };
  const swept = JSON.parse((await requester.transport.send({ ...call, onRetry })).text) as SweepOut;
  if (out.format !== "table") return out.json(swept);
  const { Needed, Unneeded, Deleted, KeepMs, Delayed } = swept;
  const text = ({ Count, Bytes }: ValueCountOut) => `${countText(Count, "value")}, ${byteCountText(Bytes)}`;
  const lines = [
    `${dryRun ? "Would delete" : "Deleted"}: ${text(Deleted)}`,
    `Needed: ${text(Needed)}`,
    `Not needed, and kept for ${ageText(KeepMs)}: ${text(Unneeded)}`,
    ...(Delayed === undefined ? [] : [`Nothing is deleted now, because ${Delayed}.`]),
  ];
  await out.write(lines.map((line) => `${visible(line)}\n`).join(""));
}
