/**
 * Keeps a repair from reviving a turn of a chat that has a successor. The tools of that turn would execute, and no page
 * would show that.
 *
 * A repair and a new message can happen at the same time. So each writes first and then looks for the other, and at
 * least one of them cancels the old turn. sdk/ai/chat/next-turn.ts has the other side.
 */
import type { StatesOut } from "../../../protocol/http/responses.ts";
import { isEncodedValue } from "../../../protocol/encoded-values.ts";
import { pageMax } from "../../../protocol/http/paths.ts";
import type { RunView } from "../../views/summary.ts";
import { cancel } from "../end.ts";
import type { StateApi } from "../service.ts";
import { ignoring, withInput } from "../states.ts";

/** The ID of a turn has the form `TYPE/KEY/0001`. The runs of a chat also have the label `turn`. */
const turnId = /^(.+\/[\w.-]+\/)\d{4}$/;

/** The ID of a later turn of the same chat. Undefined if there is none, or if the run is no turn. */
export async function laterTurnOf(service: StateApi, view: RunView): Promise<string | undefined> {
  const { ID, Labels } = view.state;
  const prefix = turnId.exec(ID)?.[1];
  if (prefix === undefined || Labels?.["turn"] === undefined) return undefined;
  if (!mayBeMessages((await withInput(service, view)).run?.input)) return undefined;
  for (let cursor: string | null | undefined; cursor !== null;) {
    const query = { prefix, limit: pageMax, cursor };
    const page: StatesOut | undefined = await service.listStates(query).catch(ignoring("forbidden"));
    const later = page?.States.find(
      (other) => other.ID > ID && turnId.exec(other.ID)?.[1] === prefix && other.Labels?.["turn"] !== undefined,
    );
    if (later) return later.ID;
    cursor = page?.Cursor ?? null;
  }
  return undefined;
}

/**
 * Checks the input, because other runs can have such IDs and labels too. A history, a large value and an encoded value
 * hide the messages, so they count as messages.
 */
function mayBeMessages(input: unknown): boolean {
  const last: unknown = Array.isArray(input) ? input.at(-1) : input;
  return typeof last === "object" && last !== null && ("parts" in last || "$slct" in last || isEncodedValue(last));
}

/**
 * Refuses the repair of a turn that has a successor. `force` does not overrule this.
 *
 * @throws `bad_request`
 */
export async function checkLastTurn(service: StateApi, view: RunView): Promise<void> {
  const later = await laterTurnOf(service, view);
  if (later === undefined) return;
  const why = `${view.state.ID} is a turn of a chat that has continued with ${later}, so no page would show its tool calls.`;
  throw service.error("bad_request", `${why} Only the last turn of a chat can execute again.`);
}

/**
 * Call this after the write of a repair.
 *
 * @returns a warning if it has cancelled the run
 */
export async function cancelIfOvertaken(service: StateApi, view: RunView): Promise<string | undefined> {
  const later = await laterTurnOf(service, view);
  if (later === undefined) return undefined;
  await cancel(service, view.state.ID, { reason: "the chat has a new message" }).catch(ignoring("ended", "not_found"));
  return `The chat has continued with ${later} during the repair, so ${view.state.ID} was cancelled.`;
}
