/**
 * `PUT /run/{id}` for a token that may start the run and may not write it.
 *
 * Only this route serves the right `start`, because the node builds the first data here, so the caller can forge none. For
 * these requests the token counts as one that may write. So the body must not make that node do more than a start, and the
 * response must not show the run.
 */
import { SlctError } from "../../../protocol/errors.ts";
import { splitId } from "../../../protocol/frozen/names.ts";
import { isHistoryLink } from "../../../runs/format/values/history.ts";
import { markLabel } from "../../../protocol/labels.ts";
import type { BriefOut } from "../../../protocol/http/runs.ts";
import type { Start } from "../../../runs/format/start.ts";
import type { StateApi } from "../../../runs/requests/service.ts";
import { startRun } from "../../../runs/requests/starts/start.ts";
import { ignoring } from "../../../runs/requests/states.ts";
import { idOf, type Exchange } from "../../exchange.ts";

/**
 * Starts the run with an untrusted input, to which the worker applies its schema, even if `Code` says that typed code has sent it.
 *
 * @throws SlctError `forbidden`. It has the reason `typed_input` if the caller may send the same input without `Code`
 */
export async function startOnly(
  exchange: Exchange,
  service: StateApi,
  start: Start,
  requestId: string | undefined,
): Promise<BriefOut> {
  const id = idOf(exchange);
  const { Code } = start;
  const refusal = (what: string, details = {}) =>
    new SlctError("forbidden", `The token ${exchange.caller?.name} needs the right write for ${what}.`, details);
  const what = beyondStart(id, start);
  if (what !== undefined) throw refusal(what);
  const advice = "Give the input as JSON that the schema takes, with external(workflow)";
  if (Code?.dates && Code.raw !== "outside") throw refusal(`an input with a list of dates. ${advice}`);
  if (Code?.hasSchema && Code.raw !== "outside")
    throw refusal(`an input that its schema would convert again. ${advice}`, { reason: "typed_input" });
  const Timeout = Code?.timeoutFrom === "definition" ? undefined : start.Timeout;
  const started = startRun(service, id, { ...start, Timeout, Code: undefined }, requestId);
  if (Code === undefined) return started;
  const done = await (Code.request === undefined ? started.catch(ignoring("exists")) : started);
  return { ID: id, Changed: false, ...done, Conflict: done ? "none" : "input" };
}

function beyondStart(id: string, { Callback, Labels = {}, Input, IfEnded, Code }: Start): string | undefined {
  const { timeout, heartbeat, retry } = Code?.options ?? {};
  if (Code?.isSent) return "a message to an object";
  if (IfEnded !== undefined) return "a restart";
  if ((timeout ?? heartbeat ?? retry) !== undefined) return "the options of an activity";
  if (splitId(id).id.startsWith("slct.")) return "a run that slct keeps for itself";
  if (Callback !== undefined) return "a Callback, whose receiver acts as the worker of the run";
  if (markLabel in Labels) return `the label ${markLabel}, which tells the cluster how a run has ended`;
  return isHistoryLink(Input) ? "an input that refers to the history of a chat" : undefined;
}
