/** Today's SDK from source, and the frozen one of the previous release, for tests that run both in one process. */
import { createClient } from "../../sdk/client.ts";
import * as schedules from "../../sdk/schedules.ts";
import * as sdk from "../../sdk/sdk.ts";
import { previousSdk } from "../../tools/previous-release.ts";

const today = { ...sdk, ...schedules, createClient };
const previous = await previousSdk<typeof today>();

export const releases = { previous, today };
