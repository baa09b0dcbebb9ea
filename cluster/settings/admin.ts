/**
 * `slct config`: shows the settings, checks a change, and says what it deletes.
 */
import { randomUUID } from "node:crypto";
import { isAbsolute } from "node:path";
import { settingKeys, settingRows, settingText } from "../../protocol/http/config.ts";
import type { ConfigBody, ConfigChangedOut, ConfigOut, SettingKey, SettingRow } from "../../protocol/http/config.ts";
import type { SettingsOut } from "../../protocol/http/config.ts";
import { SlctError } from "../../protocol/errors.ts";
import { countText } from "../../runs/views/phrase.ts";
import type { Settings } from "../../select/types.ts";
import { proofsPrefix } from "../backup/names.ts";
import type { NodeConfig } from "../config.ts";
import type { Time } from "../environment.ts";
import type { SettingsAdmin } from "../node.ts";
import { StoreError } from "../object-store/store.ts";
import type { Store } from "../storage.ts";
import { countStranded } from "../values/move.ts";
import { withoutKeys, type Owner } from "../values/names.ts";
import { deletesOf, type DeletesParts } from "./deletes.ts";
import { isSame, withEarlierStore, withFormer, type Changes } from "./rules.ts";
import type { ClusterSettings } from "./settings.ts";
import type { StoreAccess, StoreRole } from "./stores.ts";

export interface AdminParts extends Omit<DeletesParts, "stores" | "clusterId" | "signal"> {
  readonly settings: ClusterSettings;
  readonly config: NodeConfig;
  readonly access: StoreAccess;
  readonly store: DeletesParts["store"] & Pick<Store, "readView">;
  readonly owner: () => Owner;
  readonly fresh: () => Promise<void>;
  readonly time: Time;
}

const textLengthMax = 900;
/** The most earlier stores from which the leader copies at a time. */
const earlierMax = 4;

export class Admin implements SettingsAdmin {
  readonly #parts: AdminParts;
  readonly #stop = new AbortController();

  constructor(parts: AdminParts) {
    this.#parts = parts;
  }

  async read(): Promise<ConfigOut> {
    await this.#parts.fresh();
    return configOut(this.#parts.settings.current);
  }

  async change(body: ConfigBody, isDryRun: boolean): Promise<ConfigChangedOut> {
    const { settings, config } = this.#parts;
    const { signal } = this.#stop;
    const wanted = this.#wantedIn(body);
    let response: ConfigChangedOut | undefined;
    await settings.change(async (before) => {
      const differing = Object.entries(wanted).filter(([key, value]) => !isSame(value, before[key as SettingKey]));
      const changes: Changes = Object.fromEntries(differing);
      const earlier = await this.#check(changes, before, body.MissingValues).catch(refuseForStore);
      const parts = { ...this.#parts, stores: settings.stores, clusterId: config.clusterId, signal };
      const Deletes = await deletesOf(parts, { before, changes, isDryRun }).catch(refuseForStore);
      response = { ...configOut({ ...before, ...changes, ...earlier }), Before: configOut(before).Settings, Deletes };
      if (isDryRun) return {};
      return { ...(differing.length > 0 && withFormer(before, changes)), ...earlier };
    });
    return response as ConfigChangedOut;
  }

  /** Breaks off the changes that are being checked. */
  close(): void {
    this.#stop.abort(new SlctError("no_leader", "This node stops. The settings were not changed."));
  }

  #wantedIn(body: ConfigBody): Changes {
    const wanted = settingKeys.flatMap((key) => {
      const value = body[settingRows[key].field];
      return value === undefined ? [] : [[key, this.#checked(key, value)] as const];
    });
    if (wanted.length === 0) refuse("The body names no setting, such as RetentionMs.");
    return Object.fromEntries(wanted);
  }

  #checked(key: SettingKey, value: number | string): number | string {
    const { name, min = 0, max = 0 }: SettingRow = settingRows[key];
    if (typeof value === "number") {
      if (Number.isInteger(value) && value >= min && value <= max) return value;
      refuse(`${name} must be from ${settingText(key, min)} to ${settingText(key, max)}.`);
    }
    if (value === "") return value;
    if (value.length > textLengthMax) refuse(`${name} has at most ${textLengthMax} characters.`);
    if (key === "backupTo" || key === "valuesTo") {
      try {
        return this.#parts.access.check(key, value);
      } catch (error) {
        refuse(`${name}: ${(error as Error).message}`);
      }
    }
    return isAbsolute(value) ? value : refuse(`${name} must be an absolute path.`);
  }

  /** @returns the change of the earlier stores @throws SlctError, StoreError */
  async #check(changes: Changes, before: Settings, missing: ConfigBody["MissingValues"]): Promise<Changes> {
    const { config } = this.#parts;
    const { callbackLeaseMs = Infinity, backupTo, valuesTo } = changes;
    const imposed = settingKeys.find((key) => key in changes && config.isEmbedded && config.given?.[key] !== undefined);
    if (imposed !== undefined)
      refuse(`The program sets ${settingRows[imposed].name} at each start. Change it in the options of embed.`);
    if (callbackLeaseMs <= config.callback.timeoutMs)
      refuse(`callback-lease must be longer than --callback-timeout-ms, which is ${config.callback.timeoutMs}.`);
    this.#checkKeys(changes, before);
    if (backupTo) await this.#tryStore("backupTo", backupTo);
    if (valuesTo) await this.#tryStore("valuesTo", valuesTo);
    if (missing === "abandon") return before.earlierValuesTo?.length ? { earlierValuesTo: [] } : {};
    return valuesTo === undefined ? {} : this.#checkValues(before, valuesTo, missing === "copy");
  }

  #checkKeys({ backupKeyFile, backupTo }: Changes, before: Settings): void {
    if (backupKeyFile === "" && before.backupTo && backupTo === undefined)
      refuse("The objects of the backup need their keys. Switch backup-to off first, and later give it a new URL.");
    if (!backupKeyFile) return;
    const { given } = this.#parts.config;
    if (before.backupKeyFile && given?.backupKeyFile && given.backupKeyFile !== backupKeyFile)
      refuse(`This node reads its keys from ${given.backupKeyFile}. Change its --backup-key-file first.`);
    let keyIds: string[];
    try {
      keyIds = this.#parts.access.readKeys(backupKeyFile).map(({ identity }) => identity);
    } catch (error) {
      refuse(`backup-key-file: ${(error as Error).message}`);
    }
    const [used] = this.#parts.settings.stores?.backup?.keys ?? [];
    if (used !== undefined && !keyIds.includes(used.identity))
      refuse(`${backupKeyFile} lacks the key with which the backup is encrypted. Add it as a further line.`);
  }

  /** A store that this node cannot write would end the backup, or refuse all large values. */
  async #tryStore(role: StoreRole, url: string): Promise<void> {
    const { access, config } = this.#parts;
    const { signal } = this.#stop;
    const store = access.open(url);
    const key = `${config.clusterId}/${proofsPrefix}check-${randomUUID()}`;
    await store.put(key, new Uint8Array(), { signal });
    const found = await store.size(key, { signal });
    // A node may lack the right to delete.
    await store.delete(key, { signal }).catch(() => undefined);
    if (found === undefined) refuse(`${settingRows[role].name}: ${store.url} does not show what was just written.`);
  }

  async #checkValues(before: Settings, url: string, copies: boolean): Promise<Changes> {
    const { settings, access, owner } = this.#parts;
    const { signal } = this.#stop;
    const changes = url === "" ? { earlierValuesTo: [] } : withEarlierStore(before, url);
    if ((changes.earlierValuesTo?.length ?? 0) > earlierMax)
      refuse(`The leader still copies from ${earlierMax} earlier stores. Wait until slct config no longer names them.`);
    const from = settings.stores?.values?.stores;
    if (from === undefined || (copies && url !== "")) return changes;
    const to = url === "" ? [] : [access.open(url)];
    const count = await countStranded({ ...this.#parts, owner: owner(), from, to, local: access.local, signal });
    if (count === 0) return changes;
    const values = countText(count, "large value");
    const advice = "If the values are lost for good, add --force.";
    if (url === "") refuse(`Runs still need ${values} of ${from[0].url}. ${advice}`);
    refuse(
      `${to[0]?.url} lacks ${values} that runs need. Copy all objects of ${from[0].url} there, ` +
        `or add --copy, and the cluster copies them. ${advice}`,
    );
  }
}

function configOut(settings: Settings): ConfigOut {
  const valueOf = (key: SettingKey) => settings[key] ?? ("min" in settingRows[key] ? 0 : "");
  const fields = settingKeys.map((key) => [settingRows[key].field, valueOf(key)]);
  return { Settings: Object.fromEntries(fields) as SettingsOut, EarlierValuesTo: settings.earlierValuesTo ?? [] };
}

function refuse(message: string): never {
  throw new SlctError("bad_request", message);
}

/** Another attempt would not help, so this is no `no_store`. */
function refuseForStore(error: unknown): never {
  if (!(error instanceof StoreError)) throw error;
  refuse(`The settings were not changed, because a store fails. ${withoutKeys(error.message)}`);
}
