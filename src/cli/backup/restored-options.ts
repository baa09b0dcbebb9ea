/**
 * Tells the operator of a restore which stores the new cluster takes from its backup.
 */
import type { Contents } from "../../../cluster/backup/offline/contents.js";
import { placeKeys } from "../../../cluster/settings/rules.js";
import { settingRows } from "../../../protocol/http/config.js";
import { variableOf } from "../../node/config/options.js";
import { noteOf } from "../errors.js";

type Variables = Readonly<Record<string, string | undefined>>;

export interface NewSettings {
  /** The variables of the new node, as far as the command knows them. */
  readonly variables: Variables;
  readonly isEmbedded: boolean;
}

/** Empty if the new node names all stores that the old cluster had. */
export function optionsText({ settings, needs }: Contents, { variables, isEmbedded }: NewSettings): string {
  const isAbsent = (option: string) => variables[variableOf(option)] === undefined;
  // An embedded node keeps its values in its folder, unless its program names a store.
  const kept = placeKeys
    .filter((key) => Boolean(settings[key]) && isAbsent(key) && !(isEmbedded && key === "valuesTo"))
    .map((key) => `${isEmbedded ? key : settingRows[key].flag} ${settings[key]}`);
  const receiver = isEmbedded ? "embed" : "its nodes";
  const keptText = `the new cluster has the settings of the backup. It also uses these, unless you give ${receiver} others, or empty ones, at the first start:`;
  const lacksStore = needs.length > 0 && !isEmbedded && !settings.valuesTo && isAbsent("valuesTo");
  return [
    kept.length === 0 ? "" : noteOf(keptText, ...kept),
    lacksStore ? noteOf("the runs have large values, so give the new nodes --values-to with any URL") : "",
  ].join("");
}
