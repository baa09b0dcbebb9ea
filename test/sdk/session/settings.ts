/**
 * The settings of a worker in production, for one workflow.
 */
import type { Settings } from "../../../sdk/session/types.ts";
import { settingsOf } from "../../../sdk/worker/options.ts";

export const settings: Settings = { ...settingsOf({}), names: ["job"], hasOwnName: true };
