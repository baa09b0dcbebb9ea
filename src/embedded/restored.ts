/**
 * A folder that was restored from a backup begins held. Its program has no operator who would notice that, so it is told.
 */
import { holdText, releaseCommand } from "../../protocol/http/holds.ts";
import type { Client } from "../../sdk/client.ts";
import { SlctError } from "../../sdk/values/errors.ts";

/** @param release the option of `embed` @throws SlctError `bad_request` unless it is a boolean */
export async function reviewHolds(client: Client, dir: string, release: unknown = false): Promise<void> {
  if (typeof release !== "boolean") throw new SlctError("bad_request", "The option release must be a boolean.");
  for (const hold of await client.listHolds()) {
    if (hold.Restored && release) await client.release(hold.Scope);
    else {
      const option = hold.Restored
        ? "Check which steps may run again. Then give embed the option release, or run"
        : "Run";
      const text = `${holdText(hold)} Its runs get no worker. ${option}: ${releaseCommand(hold.Scope)} -e ${dir}`;
      process.emitWarning(text, { code: "SLCT_HELD" });
    }
  }
}
