/**
 * `slct select`, `send`, `recv` and `close`: channels for shells.
 *
 * Each value has a `Request-Id` of its own, which all its requests repeat. So it is sent or received once, also when a node
 * dies meanwhile, or when the user repeats the command with the same `--request-id`.
 */
import type { Command } from "@commander-js/extra-typings";
import type { CaseBody } from "../../../protocol/http/requests.ts";
import { SlctError, type Json, type ResultOut } from "../../../sdk/client.ts";
import { decodeResult } from "../../../sdk/client/states/channel-values.ts";
import { channelPath } from "../../../sdk/client/states/channels.ts";
import { endOfLeg, inLegs, randomHex } from "../../../sdk/client/http/request.ts";
import { encodeSent } from "../../../sdk/values/codecs/encoded-values.ts";
import { key, time } from "../input/arguments.ts";
import { readCase } from "../input/cases.ts";
import { noteOf, Unfinished, UsageError } from "../errors.ts";
import { inputLines } from "../input/input.ts";
import { inputOf, valueOf, writeJson } from "../output/json.ts";
import { repeatable, type OnEffect } from "../repeatable.ts";
import { act, type Shell } from "../shell.ts";

interface Options {
  readonly wait?: string;
  readonly text?: true;
  readonly requestId?: string;
}

const casesMax = 64;
const waitHelp = "give up after this time, such as 10s (default: never)";
const idHelp = "commands with the same ID take effect once, so you can safely repeat one";

export function addValues(program: Command): void {
  program
    .command("select")
    .argument("<cases...>", "'recv CHAN', 'send CHAN VALUE', 'after DURATION', 'at TIME' or 'default'")
    .description("wait for one of the cases. The exit code is the number of that case, from 0")
    .option("--text", "values are text, not JSON")
    .option("--wait <time>", waitHelp, time)
    .option("--request-id <id>", idHelp, key)
    .action(
      act(async (shell, cases, options) => {
        if (cases.length > casesMax) throw new UsageError(`a select has at most ${casesMax} cases here`);
        const read = cases.map((one) => readCase(one, options.text));
        const sent = await Promise.all(read.map((one) => encoded(shell, one(0).Chan, one(0).Data)));
        const withValue = (one: CaseBody, Data: unknown) => (Data === undefined ? one : { ...one, Data });
        const body = (elapsedMs: number) => ({ Cases: read.map((one, at) => withValue(one(elapsedMs), sent[at])) });
        return withId(options, async (id, onEffect) => {
          const result = await run(shell, options, { id, onEffect, path: "/select", body });
          await shell.out.json(result);
          return result.Case;
        });
      }),
    );

  program
    .command("send <chan> [value]")
    .description("send a value to a channel, or each line of the standard input")
    .option("--text", "values are text, not JSON")
    .option("--wait <time>", waitHelp, time)
    .option("--request-id <id>", idHelp, key)
    .action(
      act(async (shell, chan, value, options) => {
        // Only a pipe may have empty lines. An empty argument usually comes from a variable that is not set.
        if (value !== undefined) valueOf(value, options.text);
        const lines = value === undefined ? inputLines(shell.invocation) : [value];
        await withId(options, (id, onEffect) => send(shell, { ...options, chan, id, onEffect, lines }));
      }),
    );

  program
    .command("recv <chan>")
    .description("receive a value from a channel. The exit code is 1 if the channel is closed")
    .option("-f, --follow", "print a line for each value, until the channel is closed")
    .option("--text", "print text without quotes")
    .option("--wait <time>", waitHelp, time)
    .option("--request-id <id>", idHelp, key)
    .action(
      act((shell, chan, options) =>
        withId(options, (id, onEffect) => receive(shell, { ...options, chan, id, onEffect })),
      ),
    );

  program
    .command("close <chan> [value]")
    .description("close a channel. Current and later receivers get the value")
    .option("--keep-for <time>", "delete the channel after this time, such as 30d (default: it stays)", time)
    .option("--text", "the value is text, not JSON")
    .option("--request-id <id>", idHelp, key)
    .action(
      act(async (shell, chan, value, options) => {
        const { text, keepFor } = options;
        const body = {
          ...(value !== undefined && { Value: await encoded(shell, chan, valueOf(value, text)) }),
          ...(keepFor && { KeepFor: keepFor }),
        };
        const path = `${channelPath(chan)}/close`;
        await withId(options, (requestId, onUnknown) => shell.call("POST", path, { body, requestId, onUnknown }));
      }),
    );
}

/** Runs a command under the ID that the user gave, or a new one. */
function withId<T>({ requestId = randomHex(8) }: Options, run: (id: string, onEffect: OnEffect) => Promise<T>) {
  return repeatable(`--request-id ${requestId}`, (onEffect) => run(requestId, onEffect));
}

/** The value as the codec of `--codec` sends it. A codec gets JSON as the SDK parses it. */
async function encoded<T>({ codecs }: Shell, chan: unknown, value: T): Promise<T> {
  if (value === undefined || codecs.length === 0) return value;
  return encodeSent(codecs, chan, inputOf(writeJson(value)) as T);
}

interface One {
  readonly id: string;
  readonly onEffect: OnEffect;
  readonly path: string;
  readonly body?: (elapsedMs: number) => { readonly Cases: readonly CaseBody[] } | { readonly Data: Json };
}

/** Waits for one result. @throws SlctError `not_ready` when the time of `--wait` is over */
async function run({ requester, call, patient, codecs }: Shell, { wait }: Options, one: One) {
  const { id: requestId, onEffect, path, body } = one;
  const options = { requestId, onUnknown: onEffect, ...(await patient()) };
  const waited = await inLegs(requester, wait ?? Infinity, async (leg) => {
    const content = { waitMs: leg.waitMs, ...(body && { body: body(leg.elapsedMs) }) };
    try {
      return (await call("POST", path, { ...options, ...content })) as unknown as ResultOut;
    } catch (error) {
      return endOfLeg(error);
    }
  });
  if (waited === undefined) throw new SlctError("not_ready", `nothing happened within ${wait}`, { status: 409 });
  // A closed channel has neither taken nor given a value.
  if (waited.Ok !== false) onEffect();
  return codecs.length === 0 ? waited : decodeResult(codecs, waited);
}

type Channel = Options & Pick<One, "id" | "onEffect"> & { readonly chan: string };

async function send(
  shell: Shell,
  { chan, id, onEffect, lines, ...options }: Channel & { lines: Iterable<string> | AsyncIterable<string> },
) {
  let line = 0;
  for await (const text of lines) {
    line += 1;
    if (text.trim() === "" && !options.text) continue;
    const Data = await encoded(shell, chan, lineValue(text, { ...options, line, id }));
    const one = { id: `${id}/${line}`, onEffect, path: `${channelPath(chan)}/send`, body: () => ({ Data }) };
    const { Ok } = await run(shell, options, one);
    if (!Ok) throw new SlctError("closed", `channel ${chan} is closed`, { status: 409 });
  }
}

function lineValue(text: string, { line, id, text: plain }: Options & { readonly line: number; readonly id: string }) {
  try {
    return valueOf(text, plain);
  } catch (error) {
    // The first line of an indented file is only its opening bracket.
    if (line === 1 && /^\s*[[{]\s*$/.test(text))
      throw new UsageError(
        (error as Error).message,
        'Each line is a value. Give a whole file as an argument: "$(cat FILE)".',
      );
    if (line === 1) throw error;
    const next = `Each line is a value. Correct it, and go on with --request-id ${id}`;
    throw new Unfinished(new UsageError(`line ${line} is ${(error as Error).message}`), next);
  }
}

async function receive(
  shell: Shell,
  { chan, id, onEffect, follow, ...options }: Channel & { follow?: true },
): Promise<number> {
  for (let line = 1; ; line++) {
    const { Ok, Data } = await run(shell, options, {
      id: `${id}/${line}`,
      onEffect,
      path: `${channelPath(chan)}/recv`,
    });
    const json = writeJson(Data);
    if (!Ok) {
      shell.out.warn(noteOf(`channel ${chan} is closed${Data === null ? "" : `: ${json}`}`));
      return follow ? 0 : 1;
    }
    try {
      await shell.out.write(`${options.text && typeof Data === "string" ? shell.out.plain(Data) : json}\n`);
    } catch {
      throw new Error(`nobody has read the last value: ${json}`);
    }
    if (!follow) return 0;
  }
}
