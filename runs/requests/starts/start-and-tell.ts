/**
 * Stores a signal for a run, and starts the run with it if there is none. Both cases are the same PUT, and one entry of
 * the log.
 *
 * Why no message is lost or stored twice: docs/decisions/040-start-and-tell.md.
 */
import { writeRun } from "../../format/format.ts";
import type { PutAnswerOut, ResultOut, StateOut } from "../../../protocol/http/responses.ts";
import { inboxChannel, inboxPrefix } from "../../../protocol/names.ts";
import { unreadSignalsMax } from "../../format/run.ts";
import { firstState, type NewRun, type Start } from "../../format/start.ts";
import { viewOf, type RunView } from "../../views/summary.ts";
import { signalsIn } from "../../views/unread.ts";
import { requestIdFor } from "../change.ts";
import { replacing } from "./restart.ts";
import type { StateApi } from "../service.ts";
import { newRun, taken } from "./start.ts";
import { keysOfStart } from "./start-keys.ts";
import { checkChange, encodeShared, endedForSender, hasEnded, decodeRun, ignoring } from "../states.ts";
import { stamped, type Message } from "../tell.ts";
import type { ToldOut } from "../../../protocol/http/runs.ts";
import { refuseOtherInput } from "./other-input.ts";

/** How often a restart begins again because the run has ended or was replaced since it was read. */
const triesMax = 50;

interface StartAndTell extends Message {
  readonly run: NewRun;
  readonly callback: Start["Callback"];
}

/** @throws `ended`, `owed`; `exists` if the state is no run, or has another input; `too_many` if the inbox is full; `closed`, `busy` */
export async function startAndTell(service: StateApi, id: string, start: Start, message: Message): Promise<ToldOut> {
  if (start.IfEnded) checkChange(service, id, "restart");
  const run = await newRun(service, id, start);
  const call = { ...message, run, callback: start.Callback };
  const hasInput = run.data.input !== null;
  for (let tries = 0; tries < triesMax; tries++) {
    const state = await service.getState(id);
    const ended = state && (await endedRun(service, id, state));
    if (hasInput && state && !ended) await refuseOtherInput(service, { run, start }, { state });
    const response = await send(service, call, start.IfEnded && ended).catch(ignoring("ended", "version_mismatch"));
    const told = { ID: id, Inbox: message.inbox, Created: response?.Created === true };
    if (told.Created) return told;
    // Another caller has started the run since it was read.
    if (response && hasInput && (ended ?? !state))
      await refuseOtherInput(service, { run, start }, { more: " That run has got this signal." });
    if (response) return told;
    if (!start.IfEnded) throw await endedForSender(service, id);
  }
  throw service.error("busy", `Others keep changing ${id}.`);
}

/** Undefined if the run is open. @throws `exists` */
async function endedRun(service: StateApi, id: string, state: StateOut): Promise<RunView | undefined> {
  // The sender needs no codec for the data of the run.
  const view = await decodeRun(service, state).catch(() => viewOf(state));
  if (view === undefined) throw taken(service, id, "is not a run");
  return hasEnded(view) ? view : undefined;
}

async function send(service: StateApi, call: StartAndTell, replaced: RunView | undefined): Promise<PutAnswerOut> {
  const { run, inbox, callback } = call;
  const Chan = inboxChannel(run.id, inbox);
  const received = replaced ? unreadIn(replaced) : [];
  const body = {
    ...firstState(
      run,
      await encodeShared(service, writeRun(received.length > 0 ? { ...run.data, received } : run.data)),
      callback,
    ),
    ...keysOfStart(service, run.data),
    Send: { Chan, Data: await encodeShared(service, stamped(service, call)), Buffer: unreadSignalsMax },
    ...(replaced && { ...(await replacing(service, replaced)), Inherit: inboxPrefix(run.id) }),
  };
  // The new run inherits the signals in the old run's data, so the write requires that this data is unchanged.
  const { Life = 0, Version } = replaced?.state ?? {};
  const requestId = requestIdFor(Chan, call.requestId);
  if (received.length === 0) return service.putState(run.id, body, { requestId });
  return service.putState(run.id, { ...body, If: { Life } }, { requestId, ifVersion: Version });
}

/** Signals that had left their inboxes when the run failed, and that its code did not get. */
function unreadIn({ status, run, ownId }: RunView): ResultOut[] {
  return status === "failed" ? signalsIn(ownId, run?.received) : [];
}
