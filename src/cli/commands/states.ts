/**
 * `slct state` and `slct chan`: look at states and channels, and repair them.
 */
import type { Command } from "@commander-js/extra-typings";
import { SlctError, type ChannelOut, type StateOut } from "../../../sdk/client.ts";
import type { CountsOut } from "../../../protocol/http/responses.ts";
import { channelPath } from "../../../sdk/client/states/channels.ts";
import { readJournal } from "../../../sdk/client/states/states.ts";
import { objectionToChange, type Change } from "../../../runs/format/internal.ts";
import { pageMax, statePath } from "../../../protocol/http/paths.ts";
import { instant, whole } from "../input/arguments.ts";
import { channelText } from "../output/channel-text.ts";
import { since, stateText, statusText, waitText } from "../output/describe.ts";
import { editState } from "../states/edit.ts";
import { refuseUnclearFilters } from "../input/filter-flags.ts";
import { importStates } from "../states/import.ts";
import { confirm, inputLines } from "../input/input.ts";
import { valueOf, writeJson } from "../output/json.ts";
import { askAt, each, list } from "../many.ts";
import { act, show, type Request, type Shell } from "../shell.ts";

const idsHelp = "- reads the IDs from the standard input";

export function addStates(program: Command): void {
  const state = program.command("state").description("inspect and repair stored states. For runs, use slct run");
  addList(state);
  state
    .command("get <id>")
    .description("show a state. With -o json, print all its fields and its journal")
    .option("-w, --watch", "keep running, and show changes")
    .action(act((shell, id, { watch }) => show(shell, watch, () => readState(shell, id))));
  state
    .command("put <id> [json]")
    .description("create or commit a state. Without the JSON argument, read it from the standard input")
    .action(
      act(async (shell, id, json) => {
        const lines: string[] = [];
        if (json === undefined) for await (const line of inputLines(shell.invocation)) lines.push(line);
        await shell.out.json(await shell.call("PUT", statePath(id), { body: valueOf(json ?? lines.join("\n")) }));
      }),
    );
  state
    .command("import")
    .description("create a state for each JSON line of the standard input")
    .action(act(importStates));
  state
    .command("edit <id>")
    .description("edit a state in $EDITOR, and store it unless it has changed meanwhile")
    .action(act(editState));
  state
    .command("pause <ids...>")
    .description(`pause states, so that no worker gets them. ${idsHelp}`)
    .option("--reason <text>", "a reason, which is shown with the state")
    .action(
      act((shell, ids, { reason }) => each(shell, ids, (id) => shell.client.pauseState(allowed(id, "pause"), reason))),
    );
  state
    .command("resume <ids...>")
    .description(`resume paused states. ${idsHelp}`)
    .action(act((shell, ids) => each(shell, ids, (id) => shell.client.resumeState(id))));
  addRemoval(state, statePath, (shell, id) =>
    shell.call("DELETE", statePath(allowed(id, "delete")), { query: { force: true } }),
  );
}

/** Refuses a change of the SDK's own states as a node would, so that the command continues with the other IDs. */
function allowed(id: string, change: Change): string {
  const objection = objectionToChange(id, change);
  if (objection !== undefined) throw new SlctError("bad_request", objection, { status: 400 });
  return id;
}

function addList(state: Command): void {
  const command = state
    .command("ls")
    .description("list or count states, with what they wait for")
    .option("--prefix <text>", "only IDs that begin with this")
    .option("--type <name>", "only runs of this workflow")
    .option(
      "--status <status>",
      "waiting, pending, running, paused, failed or done. A completed, cancelled or terminated run is done",
    )
    .option("-l, --label <name=value...>", "only those with all of these labels")
    .option("--since <time>", "only those whose last change is since this time: a date, or 1h for an hour ago", instant)
    .option("--before <time>", "only those whose last change is before this time", instant)
    .option("--chan <name>", "only those that wait at this channel")
    .option("--order <order>", "id, or oldest or newest to sort by the last change")
    .option("--counts", "show how many there are of each status")
    .option("--limit <n>", "the most rows to print", whole(1))
    .option("-w, --watch", "keep running, and show changes")
    .action(
      act((shell, options) => {
        const { prefix, type, status, label, before, chan, order } = options;
        const query = { prefix, type, status, label, since: options.since, before, chan, order };
        if (options.counts) return show(shell, options.watch, () => readCounts(shell, query));
        const columns = {
          ID: ({ ID }: StateOut) => ID,
          STATUS: statusText,
          FOR: ({ UpdatedAt }: StateOut) => since(UpdatedAt),
          "WAITS FOR": waitText,
        };
        return list(shell, options, { ask: askAt<StateOut>(shell, "/state", query), columns, nameOf: columns.ID });
      }),
    );
  refuseUnclearFilters(command);
}

async function readCounts({ requester, signal, out }: Shell, filter: Request["query"] = {}): Promise<string> {
  const query = { ...filter, counts: true, data: false, limit: 1 };
  const { Counts, Complete, Minutes } = await requester.call<CountsOut>("GET", "/state", { signal }, { query });
  if (out.format === "json") return `${writeJson({ Counts, Complete, Minutes })}\n`;
  const rows = Object.entries(Counts).filter(([status]) => status === (filter["status"] ?? status));
  const COUNT = ([, count]: [string, number]) => `${count}${Complete ? "" : " or more"}`;
  return out.list(rows, { STATUS: ([status]) => status, COUNT }, COUNT);
}

export function addChannels(program: Command): void {
  const chan = program.command("chan").description("inspect, make and delete channels");
  chan
    .command("ls")
    .description("list channels in the order of their names")
    .option("--prefix <text>", "only names that begin with this")
    .option("--before <time>", "only those that were closed before this time", instant)
    .option("--limit <n>", "the most rows to print", whole(1))
    .option("-w, --watch", "keep running, and show changes")
    .action(
      act((shell, { prefix, before, ...options }) => {
        const columns = {
          CHAN: ({ Chan }: ChannelOut) => Chan,
          VALUES: ({ Values, Buffer }: ChannelOut) => `${Values}/${Buffer}`,
          SENDERS: ({ Senders }: ChannelOut) => `${Senders}`,
          RECEIVERS: ({ Receivers }: ChannelOut) => `${Receivers}`,
          "OLDEST WAITER": ({ OldestWaiter }: ChannelOut) => (OldestWaiter === null ? "" : since(OldestWaiter)),
          CLOSED: ({ Closed }: ChannelOut) => (Closed ? "closed" : ""),
        };
        const ask = askAt<ChannelOut>(shell, "/channel", { prefix, before });
        return list(shell, options, { ask, columns, nameOf: columns.CHAN });
      }),
    );
  chan
    .command("show <chan>")
    .description("show the values of a channel, and its senders and receivers in the order in which they are served")
    .option("--limit <n>", "the most values, and the most waiters, to print", whole(1, pageMax), 20)
    .option("-w, --watch", "keep running, and show changes")
    .action(act((shell, name, { limit, watch }) => show(shell, watch, () => readLine(shell, name, limit))));
  chan
    .command("get <chan>")
    .description("show a channel as JSON")
    .option("-w, --watch", "keep running, and show changes")
    .action(act((shell, name, { watch }) => show(shell, watch, () => readChannel(shell, name))));
  chan
    .command("traffic <chan>")
    .description("show the recent senders and receivers of a channel, as JSON")
    .action(act(async ({ client, out }, name) => out.json(await client.getTraffic(name))));
  chan
    .command("make <chan>")
    .description("make a channel with a buffer")
    .argument("[buffer]", "how many values the buffer holds", whole(0), 0)
    .action(act(async ({ client, out }, name, buffer) => out.json(await client.makeChannel(name, buffer))));
  addRemoval(chan, channelPath, (shell, name) => shell.call("DELETE", channelPath(name)));
}

/** `rm`, which asks first if somebody sits at the terminal. */
function addRemoval(
  group: Command,
  pathOf: (name: string) => string,
  remove: (shell: Shell, name: string) => Promise<unknown>,
): void {
  group
    .command("rm <names...>")
    .description("delete these; - reads the names from the standard input")
    .option("-y, --yes", "do not ask for confirmation")
    .action(
      act(async (shell, names, { yes }) => {
        if (!yes && !(await confirm(`Delete ${names.join(", ")}?`, shell.invocation))) return 1;
        return each(shell, names, (name) => remove(shell, name), pathOf);
      }),
    );
}

async function readChannel({ call, out }: Shell, name: string): Promise<string> {
  const channel = await call("GET", channelPath(name));
  return `${out.format === "name" ? out.plain(name) : writeJson(channel)}\n`;
}

async function readLine({ client, out, signal }: Shell, name: string, limit: number): Promise<string> {
  const [channel, { Waiters }, { Values }] = await Promise.all([
    client.getChannel(name, { signal }),
    client.listWaiters(name, { signal, limit }),
    client.listValues(name, { signal, limit }),
  ]);
  if (out.format === "table") return channelText({ channel, waiters: Waiters, values: Values }, out);
  return out.list([{ Channel: channel, Waiters, Values }], {}, () => name);
}

async function readState(shell: Shell, id: string): Promise<string> {
  const state = (await shell.call("GET", statePath(id))) as unknown as StateOut;
  if (shell.out.format === "name") return `${shell.out.plain(id)}\n`;
  if (shell.out.format === "table") return stateText(state, shell.suggest);
  const Journal = state.JournalLength ? await readJournal(shell.requester, state, shell) : undefined;
  return `${writeJson({ ...state, Journal })}\n`;
}
