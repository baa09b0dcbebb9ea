/**
 * The JSON of callbacks: the state that is sent, and the state in the response. The response means the same as a PUT
 * with the lock that was sent, except that it keeps the `Callback` if it does not name one.
 */
import type { Command } from "../../select/command.ts";
import type { StateDelivery } from "../../select/outcome.ts";
import type { State } from "../../select/types.ts";
import { joinChunks } from "./json/writer.ts";
import { defaultLimits } from "../rules.ts";
import type { Rules } from "../rules.ts";
import { readBody } from "./checks.ts";
import { putCommand } from "./commands.ts";
import { deliveryChunks } from "./responses.ts";
import { checkSenders } from "./senders.ts";
import { refuse } from "./values.ts";

/** The address of a callback is checked before each call, so it is not checked here. */
const returnedRules: Rules = { limits: defaultLimits, checkCallback: () => undefined };

/** The UTF-8 JSON of a state with its lock, as in the response to a poll. */
export function renderDelivery(delivery: StateDelivery): Buffer {
  return joinChunks(deliveryChunks(delivery));
}

/**
 * The fields that say what becomes of a state. Others, such as `ID` and `Status`, are also in responses of other kinds.
 */
const decisive = ["Data", "Selects", "Vars", "Callback", "Hold", "Cancel", "Make", "Close", "Spawn"];

/**
 * @param sent the state that the receiver got
 * @throws SlctError if the body is not a state that can be committed
 */
export function parseReturned({ id, lock, callback }: State, body: Buffer, rules: Rules = returnedRules): Command {
  const returned = readBody("PutBody", body, rules.limits).body;
  if (!decisive.some((name) => name in returned))
    refuse("The answer has no field of a state, such as Data or Selects.");
  if (!("Selects" in returned || "Lock" in returned)) checkEnd(body);
  const command = putCommand(returned, { id, given: lock ? { lock: lock.token } : {}, rules });
  checkSenders(command, undefined);
  return returned.Callback === undefined && callback ? { ...command, callback } : command;
}

/** The fields of a PUT that other services hardly use, in lower case. */
const ofStatesOnly: ReadonlySet<string> = new Set(
  [...decisive, "ID", "Lock", "AttemptsMax", "Journal", "Own", "Disown", "Strict"].map((name) => name.toLowerCase()),
);

/**
 * Many services respond to any request with an object that has `data` among other fields. Without selects, such a
 * response would end the state. So a response without `Selects` and `Lock` may have only fields of a state, and none of
 * those that other services use too.
 */
function checkEnd(body: Buffer): void {
  const names = Object.keys(JSON.parse(new TextDecoder().decode(body)) as object);
  const other = names.find((name) => !ofStatesOnly.has(name.toLowerCase()));
  if (other === undefined) return;
  refuse(
    `The answer is no state. To end the process, add "Selects": []. Not a field of a state: ${JSON.stringify(other)}.`,
  );
}
