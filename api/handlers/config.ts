/**
 * `/cluster/config`: the settings that the cluster owns.
 */
import type { SettingsAdmin } from "../../cluster/node.ts";
import { SlctError } from "../../protocol/errors.ts";
import { json, neededBodyOf, type Api, type Exchange, type Reply } from "../exchange.ts";
import { flagOf } from "../wire/query.ts";

export async function getConfig({ api }: Exchange): Promise<Reply> {
  return json(200, await settingsOf(api).read(), api.node.appliedIndex);
}

export async function changeConfig(exchange: Exchange): Promise<Reply> {
  const { api, query } = exchange;
  const isDryRun = flagOf(query, "dryRun");
  const changed = await settingsOf(api).change(await neededBodyOf(exchange, "ConfigBody"), isDryRun);
  const reply = json(200, changed, api.node.appliedIndex);
  return isDryRun ? { ...reply, changed: false } : reply;
}

function settingsOf({ settings }: Api): SettingsAdmin {
  if (settings === undefined) throw new SlctError("not_found", "A test cluster takes its settings as options.");
  return settings;
}
