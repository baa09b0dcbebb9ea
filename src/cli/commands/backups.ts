/**
 * `slct backup` and `slct restore`. They load the code of a node only when they run.
 */
import { Option, type Command } from "@commander-js/extra-typings";
import { instant, whole } from "../arguments.js";
import { exits, UsageError } from "../errors.js";
import { invocationOf } from "../invocation.js";
import { act, outputOf } from "../shell.js";

const at = () =>
  new Option("--at <time>", "with a URL: stop at this time, such as 2027-01-01T12:00Z").argParser(instant);
const index = () =>
  new Option("--index <n>", "with a URL: stop at this entry of the log")
    .argParser(whole(1, Number.MAX_SAFE_INTEGER))
    .conflicts("at");
const fromCluster = () =>
  new Option("--from-cluster <id>", "with a URL: the ID of the cluster, if several back up to that URL");
const keyFile = () => new Option("--backup-key-file <file>", "with a URL: the keys of an encrypted backup");

export function addBackup(program: Command): void {
  program
    .command("backup")
    .usage("[options] <file> | verify <url>")
    .description("save all records to a file, or test a backup with `backup verify URL`")
    .argument("<file>", "where to save them. The file appears only when it is complete and checked")
    .argument("[url]", "after `verify`: a continuous backup or a file, which the command restores as a test")
    .option("--stale", "save the records of one node, even without a leader. They may be out of date")
    .option("--data-dir <dir>", "rescue a cluster that lost its majority: read the whole log of this stopped node")
    .addOption(at())
    .addOption(index())
    .addOption(fromCluster())
    .addOption(keyFile())
    .option("--settings <file>", "with a URL: the slct.env of a node, with its cluster ID, credentials and keys")
    .action(async (file, url, { stale, dataDir, settings, ...moment }, command) => {
      const { backUp, backUpDirectory, check } = await import("../backups.js");
      // `verify` is no subcommand, because `slct backup verify` saves a file of that name.
      if (url !== undefined && file === "verify")
        return check(outputOf(command), invocationOf(command), url, moment, settings);
      if (url !== undefined || settings !== undefined || Object.keys(moment).length > 0)
        throw new UsageError("give one file to save to", "Or test a backup: slct backup verify URL");
      if (dataDir !== undefined) return backUpDirectory(outputOf(command), file, dataDir);
      return act<[unknown]>((shell) => backUp(shell, file, stale))(command);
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
    // Scripts for release 0.1.0 expect this code for wrong flags.
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : exits.config))
    .action(async (options, command) => {
      process.umask(0o077);
      await (await import("../backups.js")).restore(outputOf(command), invocationOf(command), options);
    });
}
