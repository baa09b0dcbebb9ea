/**
 * `slct run export`: writes finished runs to a folder or a bucket, before retention deletes them.
 */
import { resolve } from "node:path";
import type { Command, CommandUnknownOpts } from "@commander-js/extra-typings";
import { parseDuration } from "../../../../protocol/duration.ts";
import { countText } from "../../../../runs/views/phrase.ts";
import type { Export } from "../../archive/export.ts";
import { instant, key, time, whole } from "../../input/arguments.ts";
import { exits, noteOf, Stopped } from "../../errors.ts";
import { invocationOf } from "../../invocation.ts";
import { act, type Shell } from "../../shell.ts";

/** These two bound the memory: an export holds one file, and the timelines of a few runs. */
const fileBytesMax = 64 * 1024 * 1024;
const timelineCharactersMax = 32 * 1024 * 1024;

interface Flags {
  readonly to: string;
  readonly until?: number;
  readonly prefix?: string;
  readonly retention?: string;
  readonly newArchive?: true;
  readonly acceptGap?: true;
  readonly allowEncoded?: true;
  readonly plain?: true;
  readonly runsPerFile: number;
}

export function addExport(run: Command): void {
  run
    .command("export")
    .description("append the finished runs to an archive of JSON lines, before retention deletes them")
    .requiredOption("--to <url>", "a folder, or s3://BUCKET/PREFIX", key)
    .option(
      "--until <time>",
      "only runs that ended before this time; can be `now` (default: the last full hour)",
      untilOf,
    )
    .option("--prefix <text>", "only runs whose IDs begin with this", key)
    .option("--retention <time>", "how long finished runs are kept, to detect a gap (default: ask the nodes)", time)
    .option("--new-archive", "begin a new archive in a folder whose archive is gone")
    .option(
      "--accept-gap",
      "continue although runs may have been deleted before their export, or parts of them cannot be read",
    )
    .option("--allow-encoded", "export a run that no codec can read without its values and steps")
    .option("--plain", "with --codec: write the values of encoded runs as plain text")
    .option("--runs-per-file <n>", "an hour with more runs gets several files", whole(1), 50_000)
    .action(act((shell, flags, command) => runExport(shell, flags, namespaceOf(command))));
}

function untilOf(text: string): number {
  return text === "now" ? Infinity : instant(text);
}

function namespaceOf(command: CommandUnknownOpts): string {
  return (
    (command.optsWithGlobals()["namespace"] as string | undefined) ?? invocationOf(command).env["SLCT_NAMESPACE"] ?? ""
  );
}

/** If both the flag and the nodes give a retention time, the shorter one counts. */
function retentionMsOf({ retention }: Flags, ofNodes: string | undefined): number {
  const givenMs = retention === undefined ? undefined : parseDuration(retention);
  return Math.min(Number(ofNodes), givenMs ?? Infinity);
}

async function runExport(shell: Shell, flags: Flags, namespace: string): Promise<void> {
  const { requester, codecs, out, signal, patient } = shell;
  // These modules are loaded only here, because they would slow down the start of every command.
  const { folderOf, openObjectStore } = await import("../../../../cluster/object-store/open.ts");
  const { exportRuns } = await import("../../archive/export.ts");
  const { hourOf } = await import("../../archive/files.ts");
  const { knownFolder } = await import("../../archive/known-folders.ts");
  const { env } = shell.invocation;
  const { to, until = hourOf(Date.now()), prefix = "" } = flags;
  const url = /^[a-z][\w+.-]+:/i.test(to) ? to : `file:${resolve(to)}`;
  const store = openObjectStore(url, env);
  const warn = (message: string) => out.warn(noteOf(message));
  const acceptsGap = flags.acceptGap ?? false;
  let losses = 0;
  const onLoss = (message: string) => {
    losses++;
    warn(message);
  };
  const allowsEncoded = flags.allowEncoded ?? false;
  const isSealed = codecs.length > 0 && !flags.plain;
  const readers = isSealed
    ? { client: shell.withoutCodecs, sealing: { client: shell.client, codecs } }
    : { client: shell.client };
  const reading = { prefix, allowsEncoded, acceptsGap, timelineCharactersMax };
  const calls = await patient();
  const { headers } = await requester.send("GET", "/token", calls);
  const clusterId = headers.get("slct-cluster-id") ?? undefined;
  const folder = url.startsWith("file:") ? knownFolder(folderOf(url), clusterId, shell.invocation) : undefined;
  const job: Export = {
    clusterId,
    folder: folder && flags.newArchive ? { ...folder, hasArchive: false } : folder,
    source: { ...readers, ...reading, transport: requester.transport, calls, warn, onLoss },
    store,
    namespace,
    untilMs: until,
    retentionMs: retentionMsOf(flags, headers.get("slct-retention-ms") ?? undefined),
    formerRetentionMs: Number(headers.get("slct-former-retention-ms") ?? Infinity),
    fileRunsMax: flags.runsPerFile,
    fileBytesMax,
    clock: Date.now,
    signal,
  };
  let runs = 0;
  for await (const written of exportRuns(job)) {
    const { File, Runs } = written;
    runs += Runs;
    await out.done(written, File, `${File}: ${countText(Runs, "run")}`);
  }
  if (losses > 0 && !acceptsGap) {
    const message = `${countText(runs, "run")} exported to ${store.url}, but without the parts that are named above`;
    throw new Stopped(exits.data, message, "The next export continues behind these runs.");
  }
  if (out.format !== "table") return;
  await out.write(`${countText(runs, "run")} exported to ${store.url}.\n`);
  if (flags.until === undefined)
    await out.write("Runs of the current hour follow when it is over, or with --until now.\n");
}
