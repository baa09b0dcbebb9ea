/**
 * What a leader does for records that an earlier release has written: it converts their gates while the cluster rises, and
 * keeps retention from their debts. The rooms reach migrations/ only through this file.
 */
export { sparingDebts } from "../migrations/debts.ts";
export { conversionOf } from "../migrations/engine-4.js";
export { risingTo } from "../migrations/version.ts";
