/**
 * Finds the runs that a repair has opened again. A schedule needs them, because it remembers only its last runs.
 */
import { repairsChannel } from "../../../protocol/names.js";
import type { Client } from "../../client.js";
import { ignoring } from "../../values/errors.js";

/** The most repaired runs that a schedule watches. */
const foundMax = 30;

/** @returns the IDs of the open runs with this prefix that have the record of a repair, in their order */
export async function repairedRuns(client: Client, prefix: string): Promise<string[]> {
  const found: string[] = [];
  for await (const { ID } of client.states({ prefix, status: "open", data: false })) {
    if (await client.getChannel(repairsChannel(ID)).catch(ignoring("not_found"))) found.push(ID);
    if (found.length === foundMax) break;
  }
  return found;
}
