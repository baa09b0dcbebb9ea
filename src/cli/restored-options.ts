/**
 * Tells the operator of a restore which options have protected the data of the old cluster.
 */
import type { Contents } from "../../cluster/backup-contents.js";
import { flagOf, options, variableOf } from "../node/options.js";
import { noteOf } from "./errors.js";
import { spanText } from "./text.js";

type Variables = Readonly<Record<string, string | undefined>>;

export interface NewSettings {
  /** The variables of the new node, as far as the command knows them. */
  readonly variables: Variables;
  readonly isEmbedded: boolean;
}

const times = [
  ["retentionMs", "retentionMs"],
  ["requestMemoryMs", "requestMemoryMs"],
  ["backupKeep", "backupKeepMs"],
  ["valuesKeep", "valuesKeepMs"],
] as const;
const places = ["backupTo", "backupKeyFile", "valuesTo"] as const;

/** Empty if the new node has all that the old cluster had. */
export function optionsText({ settings, needs }: Contents, { variables, isEmbedded }: NewSettings): string {
  const isAbsent = (option: string) => variables[variableOf(option)] === undefined;
  const spelled = (option: string) => (isEmbedded ? option : `--${flagOf(option)}`);
  const kept = times.flatMap(([option, field]) => {
    const { read, default: usual = "" } = options[option];
    const ms = settings[field] ?? 0;
    return ms > read(usual) && isAbsent(option) ? [`${spelled(option)} (${spanText(ms)})`] : [];
  });
  const lost = places
    .filter((option) => Boolean(settings[option]) && isAbsent(option))
    .map((option) => `${spelled(option)} ${settings[option]}`);
  // An embedded node has a store in its folder.
  if (needs.length > 0 && !isEmbedded && !settings.valuesTo && isAbsent("valuesTo"))
    lost.push("--values-to with any URL, because the runs have large values");
  const receiver = isEmbedded ? "embed" : "the new nodes";
  return [
    kept.length === 0 ? "" : noteOf(`the new cluster keeps these times until you give others: ${kept.join(", ")}`),
    lost.length === 0 ? "" : noteOf(`the old cluster had these options. Give them to ${receiver} too:`, ...lost),
  ].join("");
}
