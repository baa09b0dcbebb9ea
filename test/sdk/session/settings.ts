/**
 * The settings of a worker in production, for one workflow.
 */
import type { Settings } from "../../../sdk/session/types.js";
import { settingsOf } from "../../../sdk/worker/options.js";

export const settings: Settings = { ...settingsOf({}), names: ["job"], hasOwnName: true };
