/**
 * `slct run tell` and `slct run ask`: a signal to one run or to many, and a request with its reply.
 */
import type { Command } from "@commander-js/extra-typings";
import { plainOf } from "../../output/json.ts";
import { SlctError, type Json } from "../../../../sdk/client.ts";
import { randomHex } from "../../../../sdk/client/http/request.ts";
import { ignoring } from "../../../../sdk/values/errors.ts";
import { time } from "../../input/arguments.ts";
import { UsageError } from "../../errors.ts";
import { repeatable, requestIdOption } from "../../repeatable.ts";
import type { Invocation } from "../../invocation.ts";
import { bytesOption, fileOption, runValueOf, type ValueFlags } from "../../input/run-value.ts";
import { act, type Shell } from "../../shell.ts";
import { option } from "../../output/suggestions.ts";
import { addFilterOptions, changeAll, checkWithoutFilter, hasFilter, report, type FilterOptions } from "./filter.ts";

interface TellOptions extends FilterOptions, ValueFlags {
  readonly ahead?: true;
}

type Words = readonly [string, string | undefined, string | undefined];

export function addTell(parent: Command): void {
  const command = parent
    .command("tell <id> [signal] [value]")
    .usage("[options] (<id> | --type <name> | --prefix <text>) <signal> [value]")
    .description("send a signal to a run, or to all open runs that match a filter")
    .addOption(fileOption())
    .option("--text", "the value is text, not JSON")
    .addOption(bytesOption())
    .option("--ahead", "if the run does not exist, the signal waits for its start during the retention time");
  addFilterOptions(command);
  command.action(
    act((shell, first, second, third, options: TellOptions) =>
      (hasFilter(options) ? tellAll : tellOne)(shell, [first, second, third], options),
    ),
  );
}

async function tellOne(shell: Shell, [id, name, written]: Words, options: TellOptions): Promise<void> {
  const { client, out, signal, suggest } = shell;
  const { dryRun, ahead = false, requestId = randomHex(8) } = options;
  checkWithoutFilter(options);
  if (name === undefined)
    throw new UsageError("the name of the signal is missing", `See what the run waits for: ${suggest("run why", id)}`);
  const value = await valueOf(written, options, shell.invocation);
  if (dryRun) {
    const reading = client.run(id).get({ signal });
    const { EndedAt, Status } = (await (ahead ? reading.catch(ignoring("not_found")) : reading)) ?? {};
    if (EndedAt !== undefined) throw new SlctError("ended", `${id} has ended: it is ${Status}`, { status: 409 });
    return report(shell, "tell", id, true);
  }
  await repeatable(option("request-id", requestId), (onUnknown) =>
    client.run(id).tell(name, value, { signal, requestId, onUnknown, ahead }),
  );
  const stored = ahead ? `the signal waits for ${id}` : `${id} has the signal`;
  await out.done({ ID: id, Inbox: name }, id, `${stored} in its inbox ${name}`);
}

async function tellAll(shell: Shell, [name, written, extra]: Words, options: TellOptions): Promise<number> {
  const { type, prefix } = options;
  const example = `For example: ${shell.suggest("run tell --type order --label customer=7 blocked true --dry-run")}`;
  if ((type ?? prefix) === undefined) throw new UsageError("a filter needs --type or --prefix", example);
  if (extra !== undefined) throw new UsageError("give an ID or a filter, not both", example);
  if (options.ahead) throw new UsageError("--ahead needs an ID, because a filter finds only runs that exist", example);
  const afterRefusals = "To tell only the runs that lack the signal, repeat the command with";
  const value = await valueOf(written, options, shell.invocation);
  return changeAll(shell, "tell", options, { name, value, afterRefusals });
}

export function addAsk(run: Command): void {
  run
    .command("ask <id> <request> [value]")
    .description("send a request to a run, and print its reply. The exit code is 1 if the workflow refuses it")
    .option("--wait <time>", "how long the run has to take the request and to reply (default: 10s)", time)
    .addOption(fileOption())
    .option("--text", "the value is text, not JSON")
    .addOption(bytesOption())
    .addOption(requestIdOption())
    .action(
      act(
        async (
          { client, invocation, out, signal },
          id,
          name,
          written,
          { wait, requestId = randomHex(8), ...flags },
        ) => {
          const value = await valueOf(written, flags, invocation);
          const response = await repeatable(option("request-id", requestId), () =>
            client.run(id).ask(name, value, { signal, requestId, ...(wait && { wait }) }),
          );
          await out.json(plainOf(response));
        },
      ),
    );
}

async function valueOf(written: string | undefined, flags: ValueFlags, invocation: Invocation): Promise<Json> {
  // The client takes bytes wherever it takes JSON.
  return ((await runValueOf(written, flags, invocation)) ?? null) as Json;
}
