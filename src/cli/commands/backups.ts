/**
 * `slct backup` and `slct restore`. They load the code of a node only when they run.
 */
import { Option, type Command } from "@commander-js/extra-typings";
import { instant, whole } from "../input/arguments.ts";
import { UsageError } from "../errors.ts";
import { invocationOf } from "../invocation.ts";
import { act, outputOf } from "../shell.ts";

/** JavaScript takes a date alone for UTC, and one with a time for local. */
const localInstant = (text: string) => instant(/^\d{4}-\d\d-\d\d$/.test(text) ? `${text}T00:00` : text);

const at = () =>
  new Option("--at <time>", "with a URL: stop at this time, such as 2027-01-01T12:00Z").argParser(localInstant);
const index = () =>
  new Option("--index <n>", "with a URL: stop at this entry of the log")
    .argParser(whole(1, Number.MAX_SAFE_INTEGER))
    .conflicts("at");
const fromCluster = () =>
  new Option("--from-cluster <id>", "with a URL: the ID of the cluster, if several back up to that URL");
const keyFile = () => new Option("--backup-key-file <file>", "with a URL: the keys of an encrypted backup");
const valuesTo = () =>
  new Option("--values-to <url>", "the store in which the old cluster has its large values, if the backup lacks them");

const allowMissing = () =>
  new Option(
    "--allow-missing-values",
    "succeed even if large values are lost. The runs that need them cannot continue",
  );

export function addBackup(program: Command): void {
  program
    .command("backup")
    .usage("[options] <file> | verify <url> | remove <url>")
    .description(
      "save all data to a file, test a backup with `backup verify URL`, or delete one with `backup remove URL`",
    )
    .argument(
      "<file>",
      "where to save the records and large values. The file appears only when it is complete and checked",
    )
    .argument(
      "[url]",
      "after `verify`: a continuous backup or a file, which the command restores as a test. " +
        "After `remove`: the URL at which the dead cluster of --from-cluster has its backup",
    )
    .option("--stale", "save the records of one node, even without a leader. They may be out of date")
    .option("--data-dir <dir>", "rescue a cluster that lost its majority: read the whole log of this stopped node")
    .option("--without-values", "save only the records. A restore then needs the store of the large values")
    .addOption(allowMissing())
    .addOption(at())
    .addOption(index())
    .addOption(fromCluster())
    .addOption(keyFile())
    .addOption(valuesTo())
    .option("--settings <file>", "with a URL: the slct.env of a node, with its cluster ID, credentials and keys")
    .option(
      "--force",
      "after `remove`: also if no restored cluster has a backup at that URL. Large values then stay, unless --values-to names their store",
    )
    .action(async (file, url, { stale, dataDir, withoutValues, allowMissingValues, ...flags }, command) => {
      const { backUp, backUpDirectory, check, removeFrom } = await import("../backup/backups.ts");
      const out = outputOf(command);
      const invocation = invocationOf(command);
      // These are no subcommands, because `slct backup verify` saves a file of that name.
      if (url !== undefined && file === "remove") return removeFrom(out, invocation, url, flags);
      if (url !== undefined && file === "verify" && !flags.force) return check(out, invocation, url, flags);
      if (url !== undefined || Object.keys(flags).length > 0)
        throw new UsageError("give one file to save to", "Or test a backup: slct backup verify URL");
      if (dataDir !== undefined)
        return backUpDirectory(out, invocation, file, { dataDir, withoutValues, allowMissingValues });
      return act<[unknown]>((shell) => backUp(shell, file, { stale, withoutValues, allowMissingValues }))(command);
    });
}

export function addRestore(program: Command): void {
  program
    .command("restore")
    .description("make the data directory for a node of a new cluster from a backup")
    .requiredOption("--from <file>", "a file of `slct backup`, or the URL of --backup-to")
    .addOption(at())
    .addOption(index())
    .addOption(fromCluster())
    .addOption(keyFile())
    .addOption(valuesTo())
    .addOption(allowMissing().conflicts("check"))
    .option("--check", "only read the backup, and print its contents")
    .addOption(
      new Option("--to <file>", "with a URL: write a file as `slct backup` does, and no data directory").conflicts([
        "check",
        "dataDir",
      ]),
    )
    .addOption(
      new Option("--embedded <dir>", "make the folder of an embedded node, new or empty").conflicts([
        ...["to", "check", "settings"],
        ...["dataDir", "id", "clusterId", "members"],
      ]),
    )
    .option("--settings <file>", "the slct.env of the node, in place of the following flags")
    .option("--data-dir <dir>", "directory of the node, new or empty")
    .option("--id <id>", "ID of the node")
    .option("--cluster-id <id>", "ID of the new cluster, not that of the old one")
    .option("--members <list>", "all members of the new cluster: ID=HOST:PORT=URL,…")
    .action(async (options, command) => {
      process.umask(0o077);
      await (await import("../backup/backups.ts")).restore(outputOf(command), invocationOf(command), options);
    });
}
