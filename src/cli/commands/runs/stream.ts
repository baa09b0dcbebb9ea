/**
 * `slct run stream`: prints what the steps of a run publish, or lists its streams.
 */
import type { Command } from "@commander-js/extra-typings";
import type { RunOut } from "../../../../protocol/http/runs.ts";
import { SlctError, ignoring } from "../../../../sdk/values/errors.ts";
import { whole } from "../../input/arguments.ts";
import { noteOf } from "../../errors.ts";
import { StreamText } from "../../runs/stream-text.ts";
import { act, type Shell } from "../../shell.ts";

interface Options {
  readonly from?: number;
  readonly run?: string;
  readonly follow: boolean;
}

export function addStream(run: Command): void {
  run
    .command("stream <id> [name]")
    .description("print a stream of a run until the run ends; without a name, list its streams")
    .option("--from <offset>", "begin with the value at this offset (default: 0)", whole(0))
    .option("--run <run>", "with --from: fail if the run was replaced. Give the field Run that -o json has printed")
    .option("--no-follow", "end after the values that are stored now")
    .action(
      act((shell, id, name, options) => (name === undefined ? list(shell, id) : print(shell, id, name, options))),
    );
}

async function list({ client, out, signal }: Shell, id: string): Promise<void> {
  const { Streams = {} } = readable(await client.run(id).get({ signal }));
  const streams = Object.entries(Streams).map(([Name, Values]) => ({ Name, Values }));
  const columns = { NAME: ({ Name }: Listed) => Name, VALUES: ({ Values }: Listed) => String(Values) };
  await out.write(out.list(streams, columns, columns.NAME) || (out.format === "table" ? "None.\n" : ""));
}

interface Listed {
  readonly Name: string;
  readonly Values: number;
}

/** @throws SlctError `encoded` */
function readable(run: RunOut): RunOut {
  if (run.Codec === undefined || run.Streams !== undefined) return run;
  throw new SlctError("encoded", `the codec ${run.Codec} hides the streams of ${run.ID}`, { status: 409 });
}

async function print(shell: Shell, id: string, name: string, options: Options): Promise<void> {
  const { client, out, signal } = shell;
  const getRun = () => client.run(id).get({ signal });
  const lacks = (run: RunOut | undefined): run is RunOut =>
    run !== undefined && !Object.hasOwn(run.Streams ?? {}, name);
  const before = await getRun();
  if (options.follow && lacks(before) && before.EndedAt === undefined && before.Streams)
    out.warn(noteOf(`waiting, because ${absence(before, name, " yet")}`));
  const text = new StreamText(out);
  try {
    for await (const one of client.subscribe(id, name, { ...(await shell.patient()), ...options, signal }))
      await text.add(one);
  } finally {
    await text.endLine();
  }
  const after = await getRun().catch(ignoring("not_found"));
  if (text.isEmpty && lacks(after))
    throw new SlctError("not_found", absence(readable(after), name, ""), { status: 404 });
  if (after?.Error) out.warn(noteOf(`${id} is ${after.Status}: ${after.Error.Message}`));
}

function absence({ ID, Streams = {} }: RunOut, name: string, when: string): string {
  const names = Object.keys(Streams).join(", ") || "none";
  return `${ID} has no stream ${JSON.stringify(name)}${when}. It has: ${names}`;
}
