/**
 * Decides when the flags of a node count, and how they differ from the settings of its cluster. It has no I/O.
 *
 * A flag never replaces a value of a running cluster. Only the node of an embedded program imposes its options, because it
 * is alone and has no operator.
 */
import { settingKeys, settingRows, settingText, type SettingKey } from "../../protocol/http/config.ts";
import type { Settings } from "../../select/types.ts";
import type { Given, NodeConfig } from "../config.ts";

export type Changes = Partial<Settings>;

export interface Claimant extends Pick<NodeConfig, "settings" | "isEmbedded"> {
  readonly given: Given;
  /** This node started before the cluster owned its settings, so its times count too. */
  readonly isFounder: boolean;
}

export interface Differences {
  /** Flags with a value that the cluster has never had. */
  readonly foreign: readonly string[];
  /** Flags with a value that an admin has replaced. */
  readonly outdated: readonly string[];
}

export const placeKeys = ["backupTo", "backupKeyFile", "valuesTo"] as const;
const keepKeys = ["retentionMs", "requestMemoryMs", "backupKeepMs", "valuesKeepMs"] as const;
const formerMax = 4;

/** What a node wants to change in the settings. Empty if it accepts them as they are. */
export function claimsOf(node: Claimant, stored: Settings): Changes {
  const wanted = node.isEmbedded === true ? ofProgram(node, stored) : ofFlags(node, stored);
  const differing = settingKeys.filter((key) => key in wanted && !isSame(wanted[key], stored[key]));
  const changes = picked(wanted, differing);
  // A restore has brought all values along, so the new cluster needs no earlier store.
  if (stored.isRestored === true) return { ...changes, isRestored: false, earlierValuesTo: [] };
  return changes.valuesTo === undefined ? changes : { ...changes, ...withEarlierStore(stored, changes.valuesTo) };
}

function ofFlags({ settings, given, isFounder }: Claimant, stored: Settings): Changes {
  const isEdited = (key: SettingKey) => stored.former?.[key] !== undefined;
  const places = placeKeys.filter((key) => {
    if (given[key] === undefined) return false;
    return stored.isRestored === true ? !isFormer(stored, key, given[key]) : !stored[key] && !isEdited(key);
  });
  const times = keepKeys.filter((key) => isFounder && !isEdited(key) && (settings[key] ?? 0) > (stored[key] ?? 0));
  return { ...picked(given, places), ...picked(settings, times) };
}

/** An option that the program omits returns to its default, unless that would delete something or an admin has set it. */
function ofProgram({ settings, given }: Claimant, stored: Settings): Changes {
  const isLonger = (key: SettingKey) =>
    keepKeys.some((one) => one === key && (stored[one] ?? 0) > (settings[one] ?? 0));
  const usual = settingKeys.filter((key) => key in settings && !isLonger(key) && stored.former?.[key] === undefined);
  return { ...picked(settings, usual), ...given };
}

function picked(from: Changes, keys: readonly SettingKey[]): Changes {
  return Object.fromEntries(keys.map((key) => [key, from[key]] as const));
}

/** The store that is replaced stays readable until the leader has copied its values. */
export function withEarlierStore({ valuesTo, earlierValuesTo = [] }: Settings, next: string): Changes {
  const earlier = [...earlierValuesTo, valuesTo ?? ""].filter((url) => url !== "" && !isSame(url, next));
  return { earlierValuesTo: earlier };
}

/** Notes the values that an admin replaces, so that flags which still have them count as outdated. */
export function withFormer(stored: Settings, changes: Changes): Changes {
  const former = { ...stored.former };
  for (const key of settingKeys.filter((one) => one in changes)) {
    const before = stored[key] ?? "";
    const values = new Set([...(former[key] ?? []), ...(before === "" ? [] : [before])]);
    // The first value is that of the founders' flags, which is the most likely one to stay in a file.
    former[key] = [...values].toSpliced(1, Math.max(0, values.size - formerMax));
  }
  return { ...changes, former };
}

export function differencesOf(given: Given, stored: Settings): Differences {
  const keys = settingKeys.filter((key) => {
    // Each machine may have the keys at another path.
    const isOtherPath = key === "backupKeyFile" && Boolean(given[key]) && Boolean(stored[key]);
    return given[key] !== undefined && !isSame(given[key], stored[key]) && !isOtherPath;
  });
  const textOf = (key: SettingKey) => {
    const { flag, name } = settingRows[key];
    const own = settingText(key, given[key] ?? "");
    return `its ${flag} is ${own}, but the cluster has ${name} ${settingText(key, stored[key] ?? "")}`;
  };
  const isOutdated = (key: SettingKey) => isFormer(stored, key, given[key]);
  return { foreign: keys.filter((key) => !isOutdated(key)).map(textOf), outdated: keys.filter(isOutdated).map(textOf) };
}

function isFormer({ former }: Settings, key: SettingKey, value: unknown): boolean {
  return former?.[key]?.some((one) => isSame(one, value)) === true;
}

/** An absent store is the same as one that is switched off, and a final `/` of its URL means nothing. */
export function isSame(one: unknown = "", other: unknown = ""): boolean {
  const plain = (value: unknown) => (typeof value === "string" ? value.replace(/\/+(?=\?|$)/, "") : value);
  return plain(one) === plain(other);
}
