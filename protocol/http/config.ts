/**
 * The settings that a cluster owns: their names, ranges and wire types (`/cluster/config`, `slct config`).
 */

const hourMs = 3_600_000;
const timeMsMax = 100_000 * hourMs;

/** The key is the field in the records. `name` is what `slct config` calls the setting. */
export const settingRows = {
  retentionMs: { name: "retention", flag: "--retention-ms", field: "RetentionMs", min: 0, max: timeMsMax },
  requestMemoryMs: {
    name: "request-memory",
    flag: "--request-memory-ms",
    field: "RequestMemoryMs",
    min: 1000,
    max: timeMsMax,
  },
  attemptsMax: { name: "attempts-max", flag: "--attempts-max", field: "AttemptsMax", min: 1, max: 1_000_000 },
  selectsMax: { name: "selects-max", flag: "--selects-max", field: "SelectsMax", min: 1, max: 65_536 },
  callbackLeaseMs: {
    name: "callback-lease",
    flag: "--callback-lease-ms",
    field: "CallbackLeaseMs",
    min: 1000,
    max: hourMs,
  },
  callbackRetryMs: {
    name: "callback-retry",
    flag: "--callback-retry-ms",
    field: "CallbackRetryMs",
    min: 0,
    max: timeMsMax,
  },
  backupTo: { name: "backup-to", flag: "--backup-to", field: "BackupTo" },
  backupKeyFile: { name: "backup-key-file", flag: "--backup-key-file", field: "BackupKeyFile" },
  backupKeepMs: { name: "backup-keep", flag: "--backup-keep", field: "BackupKeepMs", min: 1000, max: timeMsMax },
  valuesTo: { name: "values-to", flag: "--values-to", field: "ValuesTo" },
  valuesKeepMs: { name: "values-keep", flag: "--values-keep", field: "ValuesKeepMs", min: 1000, max: timeMsMax },
} as const satisfies Record<string, SettingRow>;

/** A setting with a range is a whole number. The others are strings, and the empty string means off. */
export interface SettingRow {
  readonly name: string;
  readonly flag: string;
  readonly field: keyof SettingsOut;
  readonly min?: number;
  readonly max?: number;
}

export type SettingKey = keyof typeof settingRows;
export const settingKeys = Object.keys(settingRows) as SettingKey[];

const units = [
  ["d", 24 * hourMs],
  ["h", hourMs],
  ["m", 60_000],
  ["s", 1000],
] as const;

/** The exact value, as `slct config set` takes it. */
export function settingText(key: SettingKey, value: number | string): string {
  if (typeof value === "string") return value || "off";
  if (!key.endsWith("Ms")) return String(value);
  const [unit, size] = units.find(([, ms]) => value >= ms && value % ms === 0) ?? ["ms", 1];
  return `${value / size}${unit}`;
}

/** The settings of a cluster. docs/configuration.md describes each one with its flag. */
export interface SettingsOut {
  /** How long a `done` or `failed` state is kept. */
  readonly RetentionMs: number;
  /** How long the response to a Request-Id is remembered. */
  readonly RequestMemoryMs: number;
  /** A state is paused after this many deliveries without a commit. */
  readonly AttemptsMax: number;
  /** The largest number of selects of one state. */
  readonly SelectsMax: number;
  /** The lease of a state while its callback runs. */
  readonly CallbackLeaseMs: number;
  /** How long a failing callback is tried. */
  readonly CallbackRetryMs: number;
  /** The URL of the continuous backup. Empty: there is none. */
  readonly BackupTo: string;
  /** The file with the keys of the backup, for nodes that name none. Empty: the backup is not encrypted. */
  readonly BackupKeyFile: string;
  /** How far back a restore reaches. */
  readonly BackupKeepMs: number;
  /** The URL of the store for large values. Empty: there is no shared one. */
  readonly ValuesTo: string;
  /** How long a large value is kept when no run needs it. */
  readonly ValuesKeepMs: number;
}

export interface ConfigOut {
  readonly Settings: SettingsOut;
  /** Earlier stores of large values from which the leader still copies. Keep them until they leave this list. */
  readonly EarlierValuesTo: readonly string[];
}

/** The settings to change. Those that you leave out stay. */
export interface ConfigBody extends Partial<SettingsOut> {
  /** `copy`: the cluster copies the large values that the new store lacks. `abandon`: it gives them up. Default: the change is refused if the store lacks one. */
  readonly MissingValues?: "copy" | "abandon";
}

/** The settings after a change, or as they would be after a dry run. */
export interface ConfigChangedOut extends ConfigOut {
  readonly Before: SettingsOut;
  readonly Deletes: DeletesOut;
}

/** What shorter times delete. A real change reports only `States`. */
export interface DeletesOut {
  /** The runs and other states that ended longer ago than the new retention time. Those that still owe a compensation, or that a caller needs, stay. */
  readonly States?: {
    readonly Count: number;
    /** False if there are more than were counted. */
    readonly IsComplete: boolean;
    readonly EndedBefore: number;
    /** The IDs of a few of them. */
    readonly Examples: readonly string[];
  };
  /** The snapshots of the continuous backup, with the log between them. */
  readonly Snapshots?: {
    readonly Count: number;
    /** The earliest time that a restore reaches now. `Earliest` is that time after the change. */
    readonly EarliestBefore: number;
    readonly Earliest: number;
  };
  /** The large values that the next sweep deletes. */
  readonly Values?: { readonly Count: number; readonly Bytes: number };
}
