/**
 * The SDK of each release in test/released, and today's. An older one lacks some of the names that its type has.
 *
 * The guard of 0.3.0 wraps `node:crypto` for good, and today's guard then names the wrapper as the caller. So a test that uses this file
 * belongs in a folder `isolated/`, where it gets its own process.
 */
import { createClient } from "../../sdk/client.js";
import * as schedules from "../../sdk/schedules.js";
import * as sdk from "../../sdk/sdk.js";
import type { Release } from "../e2e/released/shop.js";

const load = async (version: string) =>
  (await import(new URL(`../released/${version}/build/sdk.js`, import.meta.url).href)) as Release;

/** From the oldest to the newest. */
export const releases = {
  "0.1.0": await load("0.1.0"),
  "0.2.0": await load("0.2.0"),
  "0.3.0": await load("0.3.0"),
  "0.4.0": await load("0.4.0"),
  today: { ...sdk, ...schedules, createClient } as Release,
};

export type Version = keyof typeof releases;
