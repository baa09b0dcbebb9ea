/**
 * Stores a signal for a run, and starts the run with it if there is none. Both cases are the same PUT, and one entry of
 * the log.
 *
 * Why no message is lost or stored twice: docs/decisions/040-start-and-tell.md.
 */
import { writeRun } from "../format/format.js";
import type { PutAnswerOut, ResultOut, StateOut } from "../../protocol/responses.js";
import { inboxChannel, inboxPrefix } from "../../protocol/names.js";
import { statePath } from "../../protocol/paths.js";
import { unreadSignalsMax } from "../format/run.js";
import { firstState } from "../format/start.js";
import { viewOf, type RunView } from "../views/summary.js";
import { signalsIn } from "../views/unread.js";
import { requestIdFor } from "./change.js";
import { replacing } from "./restart.js";
import { reuseByRestart } from "./rewind/reused-children.js";
import type { StateApi } from "./service.js";
import { taken } from "./start.js";
import { encodeShared, endedForSender, hasEnded, decodeRun, stateOf, ignoring } from "./states.js";
import { stamped, type StartAndTell } from "./tell.js";

/** How often a restart begins again because the run has ended or was replaced since it was read. */
const triesMax = 50;

export interface Listeners {
  /** Gets the state that has the ID before the write. */
  readonly onRead: (state: StateOut) => void;
  /** Gets each warning of a restart that it may reuse a compensated child. */
  readonly onReuse: (warning: string) => void;
}

/**
 * @returns whether this request has created the run
 * @throws `ended`, `owed`; `exists` if the state is no run; `too_many` if the inbox is full; `closed`, `busy`
 */
export async function startAndTell(
  service: StateApi,
  call: StartAndTell,
  { onRead, onReuse }: Listeners,
): Promise<boolean> {
  const { id } = call.run;
  for (let tries = 0; tries < triesMax; tries++) {
    const state = await stateOf(service, id);
    const ended = state && (await endedRun(service, id, state));
    if (state && !ended) onRead(state);
    const warnings = call.ifEnded && ended ? await reuseByRestart(service, ended) : [];
    const response = await send(service, call, call.ifEnded && ended).catch(ignoring("ended", "version_mismatch"));
    if (response?.Created) for (const warning of warnings) onReuse(warning);
    if (response) return response.Created === true;
    if (call.ifEnded !== "restart") throw await endedForSender(service, id);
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
    Send: { Chan, Data: await encodeShared(service, stamped(service, call)), Buffer: unreadSignalsMax },
    ...(replaced && { ...(await replacing(service, replaced)), Inherit: inboxPrefix(run.id) }),
  };
  // The new run inherits the signals in the old run's data, so the write requires that this data is unchanged.
  const { Life = 0, Version } = replaced?.state ?? {};
  const exact = received.length > 0 && { body: { ...body, If: { Life } }, ifVersion: Version };
  const requestId = requestIdFor(Chan, call.requestId);
  return service.request({ method: "PUT", path: statePath(run.id), body, requestId, ...exact });
}

/** Signals that had left their inboxes when the run failed, and that its code did not get. */
function unreadIn({ status, run, ownId }: RunView): ResultOut[] {
  return status === "failed" ? signalsIn(ownId, run?.received) : [];
}
