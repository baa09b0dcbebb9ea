/**
 * `slct run tell`: sends a signal to a run.
 */
import type { Command } from "@commander-js/extra-typings";
import { randomHex } from "../../../sdk/client/request.js";
import { key } from "../arguments.js";
import { inputOf } from "../json.js";
import { repeatable } from "../repeatable.js";
import { act } from "../shell.js";
import { option } from "../suggestions.js";

export function addTell(parent: Command): void {
  parent
    .command("tell <id> <inbox> [value]")
    .description("send a signal to a run. It is stored until the code reads it")
    .option("--text", "the value is text, not JSON")
    .option("--request-id <id>", "repeat the command with the same ID, and it takes effect once", key)
    .action(
      act(async ({ client, out, signal }, id, inbox, written, { text, requestId = randomHex(8) }) => {
        const value = written === undefined ? null : text ? written : inputOf(written);
        await repeatable(option("request-id", requestId), (onUnknown) =>
          client.tell(id, inbox, value, { signal, requestId, onUnknown }),
        );
        await out.done({ ID: id, Inbox: inbox }, id, `${id} has the signal in its inbox ${inbox}`);
      }),
    );
}
