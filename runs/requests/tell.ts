/** Stores a signal for a run. An inbox is a buffered channel that belongs to the run, and the first sender makes it. */
import { caseOps } from "../../protocol/http/case-ops.ts";
import type { ResultOut, StateOut } from "../../protocol/http/responses.ts";
import { longFingerprint } from "../../protocol/frozen/fingerprint.ts";
import { resultChannel } from "../../protocol/frozen/names.ts";
import { inboxChannel } from "../../protocol/names.ts";
import type { CaseBody } from "../../protocol/http/requests.ts";
import { unreadSignalsMax, type StoredSignal } from "../format/run.ts";
import { viewOf } from "../views/summary.ts";
import { signalId } from "../format/random.ts";
import type { StateApi } from "./service.ts";
import { encodeShared, endedForSender, noRun, ignoring } from "./states.ts";

export interface Message {
  readonly inbox: string;
  readonly storedSignal: StoredSignal;
  /** The name of the sender's token. Only a node knows it. */
  readonly by?: string | undefined;
  readonly requestId?: string | undefined;
  /** A state that is no run gets an inbox too. */
  readonly isForAnyState?: boolean;
  /** If the run does not exist, the signal waits for it during the retention time. */
  readonly isAhead?: boolean | undefined;
}

/**
 * Waits neither for the run nor for a worker.
 *
 * @throws `not_found`, `ended`; `too_many` if the inbox is full
 */
export async function tell(service: StateApi, id: string, message: Message): Promise<void> {
  const { inbox, requestId, isForAnyState, isAhead } = message;
  const Chan = inboxChannel(id, inbox);
  const Data = await encodeShared(service, stamped(service, message));
  // The end is the first case, so that a run that has ended gets no signal.
  const ended: CaseBody = { Op: caseOps.recv, Chan: resultChannel(id) };
  // The sender needs no codec for the data of the run.
  const takes = (state: StateOut | undefined) => state && (isForAnyState || viewOf(state));
  const mayMake = isForAnyState || takes(await service.getState(id, { isStale: true }).catch(ignoring("forbidden")));
  const buffer = { Chan, Buffer: unreadSignalsMax, KeepWaiters: true, Owner: id };
  const Make = mayMake ? buffer : undefined;
  const offer = async (round = 0): Promise<ResultOut | undefined> => {
    // The service keeps one set of request IDs for all selects, so the channel becomes part of the ID.
    const response = await service.select(
      { Cases: [ended, { Op: caseOps.send, Chan, Data }], Make },
      { requestId: requestId && longFingerprint(`${Chan}\n${round}\n${requestId}`) },
    );
    // The service also remembers that the run had ended, but the run may have been retried since.
    const isOpenAgain = requestId && response?.Case === 0 && !(await service.select({ Cases: [ended] }));
    return isOpenAgain ? offer(round + 1) : response;
  };
  let response = await offer();
  if (response === undefined) {
    const state = await service.getState(id);
    if (state === undefined && !isAhead) throw service.error("not_found", missingText(id));
    if (state !== undefined && !takes(state)) throw noRun(service, id, state);
    // A node skips `Make` if a receiver waits, and that receiver may have left before the send. Somebody may have
    // given the channel another buffer, which then takes the signal.
    await service.makeChannel(buffer).catch(ignoring("exists"));
    response = await offer();
  } else if (isAhead && response.Case === 1 && (await isKept(service, id, Chan))) {
    // The retention time of the inbox begins again, so that this signal gets all of it.
    await service.makeChannel(buffer).catch(ignoring("exists"));
  }
  if (response === undefined) throw service.error("too_many", `${Chan} has ${unreadSignalsMax} unread signals.`);
  if (response.Case === 0) throw await endedForSender(service, id);
  if (response.Error) throw service.error("closed", `${Chan} is closed.`);
}

function missingText(id: string): string {
  return `There is no run ${JSON.stringify(id)}. To let the signal wait for its start, give "ahead".`;
}

/** Whether the inbox waits for its run. A repeated request may find that both have been deleted. */
async function isKept(service: StateApi, id: string, inbox: string): Promise<boolean> {
  return (await service.getState(id)) === undefined && (await service.getChannel(inbox)) !== undefined;
}

/** The signal with its sender, its ID and the current time. */
export function stamped(
  service: StateApi,
  { storedSignal, by, requestId }: Pick<Message, "storedSignal" | "by" | "requestId">,
): StoredSignal {
  const id = requestId === undefined ? undefined : { id: signalId(requestId) };
  return { ...(by !== undefined && { by }), t: Math.floor(service.nowMs()), ...id, ...storedSignal };
}
