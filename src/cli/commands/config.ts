/**
 * `slct config`: shows and changes the settings that the cluster owns.
 */
import { setTimeout as pause } from "node:timers/promises";
import { Option, type Command } from "@commander-js/extra-typings";
import { settingKeys, settingRows, settingText } from "../../../protocol/http/config.ts";
import type { ConfigBody, ConfigChangedOut, ConfigOut, DeletesOut, SettingKey } from "../../../protocol/http/config.ts";
import { ambiguityOf, parseDuration } from "../../../protocol/duration.ts";
import { countText } from "../../../runs/views/phrase.ts";
import { byteCountText } from "../../../runs/views/value-text.ts";
import { noteOf, UsageError } from "../errors.ts";
import { act, type Shell } from "../shell.ts";
import { timeText, visible } from "../output/text.ts";

interface Flags {
  readonly dryRun?: true;
  readonly copy?: true;
  readonly force?: true;
}

const path = "/cluster/config";
/** A change of the store reads all records, and the node responds at its end. */
const changeMsMax = 3_600_000;
/** How long the command waits for the leader to finish with an earlier store. */
const copyWait = { pauseMs: 250, pausesMax: 120 } as const;
const names = settingKeys.map((key) => settingRows[key].name).join(", ");

export function addConfig(program: Command): void {
  const config = program.command("config").description("show and change the settings of the cluster");
  config
    .command("get [name]", { isDefault: true })
    .description("show all settings, or the value of one. This is the default")
    .action(act((shell, name) => get(shell, name)));
  config
    .command("set <name> <value>")
    .description(`change a setting on all nodes, without a restart: ${names}`)
    .option("--dry-run", "only check the change, and say what a shorter time would delete")
    .option("--copy", "for values-to: let the cluster copy the values that the new store lacks")
    .addOption(new Option("--force", "for values-to: give up the values that the new store lacks").conflicts("copy"))
    .action(act((shell, name, value, flags) => set(shell, { name, value }, flags)));
}

async function get(shell: Shell, name: string | undefined): Promise<void> {
  const { out } = shell;
  const key = name === undefined ? undefined : keyOf(name);
  const config = await read(shell);
  const valueOf = (one: SettingKey) => config.Settings[settingRows[one].field];
  if (key !== undefined) return out.done(valueOf(key), settingText(key, valueOf(key)));
  if (out.format === "json") return out.json(config);
  const nameOf = (one: SettingKey) => settingRows[one].name;
  await out.write(out.list(settingKeys, { SETTING: nameOf, VALUE: (one) => settingText(one, valueOf(one)) }, nameOf));
  out.warn(earlierText(config));
}

async function read({ requester, signal }: Shell): Promise<ConfigOut> {
  return JSON.parse((await requester.transport.send({ method: "GET", path, signal })).text) as ConfigOut;
}

async function set(shell: Shell, written: Readonly<Record<"name" | "value", string>>, flags: Flags): Promise<void> {
  const { out, signal } = shell;
  const { dryRun = false, copy, force } = flags;
  const key = keyOf(written.name);
  const { name, field } = settingRows[key];
  if ((copy ?? force) && key !== "valuesTo") throw new UsageError("only values-to takes --copy and --force");
  const body: ConfigBody = {
    [field]: parseValue(key, written),
    ...((copy ?? force) && { MissingValues: copy ? "copy" : "abandon" }),
  };
  await shell.patient();
  const request = { query: { dryRun }, body, timeoutMs: changeMsMax, isLong: true };
  const changed = (await shell.call("PATCH", path, request)) as unknown as ConfigChangedOut;
  const before = settingText(key, changed.Before[field]);
  const after = settingText(key, changed.Settings[field]);
  const change = `${dryRun ? "Would change" : "Changed"} ${name} from ${before} to ${after}.`;
  const lines = [before === after ? `${name} is ${after} already.` : change, ...deletesLines(changed.Deletes, dryRun)];
  await (out.format === "table" ? out.write(`${lines.map(visible).join("\n")}\n`) : out.done(changed, name));
  if (!dryRun) out.warn(settingsFileText(key, changed.Settings[field]));
  if (dryRun || key !== "valuesTo") return;
  let config: ConfigOut = changed;
  for (let pauses = 0; pauses < copyWait.pausesMax && config.EarlierValuesTo.length > 0; pauses++) {
    await pause(copyWait.pauseMs, undefined, { signal });
    config = await read(shell);
  }
  out.warn(earlierText(config));
}

/** The name of the flag is a name of the setting too. */
function keyOf(name: string): SettingKey {
  const key = settingKeys.find((one) => name === settingRows[one].name || `--${name}` === settingRows[one].flag);
  if (key === undefined) throw new UsageError(`the cluster has no setting ${name}`, `Its settings are ${names}.`);
  return key;
}

function parseValue(key: SettingKey, { name, value }: Readonly<Record<"name" | "value", string>>): number | string {
  if (!("min" in settingRows[key])) return value === "off" ? "" : value;
  const isTime = key.endsWith("Ms");
  if (/^\d{1,15}$/.test(value) && (!isTime || name.endsWith("-ms"))) return Number(value);
  if (!isTime) throw new UsageError(`${name} must be a whole number`);
  if (ambiguityOf(value) !== undefined)
    throw new UsageError("M could mean minutes or months", "Write m for minutes, or days such as 30d.");
  const ms = parseDuration(value);
  if (ms === undefined) throw new UsageError(`${name} must be a time with a unit, such as 36h or 30d`);
  return Math.round(ms);
}

function deletesLines({ States, Snapshots, Values }: DeletesOut, isDryRun: boolean): string[] {
  const verb = isDryRun ? "Would delete" : "Deletes";
  const lines: string[] = [];
  if (States !== undefined) {
    const { Count, IsComplete, EndedBefore, Examples } = States;
    const count = `${IsComplete ? "" : "at least "}${countText(Count, "run")} or other ${Count === 1 ? "state" : "states"}`;
    const examples = Examples.length === 0 ? "" : `, such as ${Examples.join(", ")}`;
    lines.push(`${verb} ${count} that ended before ${timeText(EndedBefore)}${examples}.`);
    if (Count > 0)
      lines.push("A start with the ID of a deleted run executes again. Runs that owe a compensation stay.");
  }
  if (Snapshots !== undefined) {
    const { Count, Earliest, EarliestBefore } = Snapshots;
    const reach = `A restore would reach back to ${timeText(Earliest)}, and now reaches ${timeText(EarliestBefore)}.`;
    lines.push(`${verb} ${countText(Count, "snapshot")} of the backup. ${reach}`);
  }
  if (Values !== undefined)
    lines.push(`${verb} ${countText(Values.Count, "large value")} (${byteCountText(Values.Bytes)}) at the next sweep.`);
  return lines.length === 0 && isDryRun ? ["Would delete nothing."] : lines;
}

function earlierText({ EarlierValuesTo }: ConfigOut): string {
  if (EarlierValuesTo.length === 0) return "";
  return noteOf(
    `the leader still copies large values from ${EarlierValuesTo.join(", ")}`,
    "Keep that store until slct config no longer names it. The log of the leader has the failures of the copy.",
  );
}

/** The records of a cluster are lost with its disks, so only the settings of a node can then name the backup. */
function settingsFileText(key: SettingKey, value: number | string): string {
  if (value === "" || (key !== "backupTo" && key !== "backupKeyFile")) return "";
  const variable = key === "backupTo" ? "SLCT_BACKUP_TO" : "SLCT_BACKUP_KEY_FILE";
  const use = key === "backupTo" ? "Nodes that have lost all disks begin empty" : "A restore does not find the keys";
  return noteOf(
    `now write ${variable}=${value} into the settings of each node`,
    `${use} without it. It needs no restart.`,
  );
}
