/**
 * Stores a message for a run, and starts the run with it if there is none. Either is one entry of the log.
 *
 * A request ID must count once for two routes, and the service remembers it for each route. So the call goes in rounds. Each
 * begins with a select whose answer is remembered also if it sends nothing, and all tries of a request take the same way.
 * Why: docs/decisions/040-start-and-tell.md.
 */
import type { Json, ResultOut } from "../protocol/answers.js";
import { longFingerprint } from "../protocol/fingerprint.js";
import { inboxChannel, resultChannel, splitId } from "../protocol/names.js";
import type { CallbackBody, CaseBody } from "../protocol/requests.js";
import { lettersMax } from "../protocol/run.js";
import { firstState, withMessage, type NewRun } from "../protocol/start.js";
import { forget } from "./retry.js";
import type { Service } from "./service.js";
import { create, taken } from "./start.js";
import { encode, getChannel, hasEnded, seeState, stateOf, unless } from "./states.js";
import { inboxBuffer, makeInbox, stamped, type Message } from "./tell.js";

export interface StartAndTell extends Omit<Message, "isForAnyState"> {
  readonly run: NewRun;
  readonly callback?: CallbackBody | null | undefined;
  /** Default: a run that has ended refuses the message. */
  readonly ifEnded?: "restart" | undefined;
}

/** How often one try begins again because others have started, ended or deleted the run. */
const roundsMax = 50;

/** The positions of the cases of an offer. */
const cases = { created: 0, ended: 1, sent: 2, none: 3 } as const;

/**
 * @returns whether this request has created the run
 * @throws `ended`; `exists` if the state is no run; `too_many` if the inbox is full; `closed`, `busy`
 */
export async function startAndTell(service: Service, call: StartAndTell): Promise<boolean> {
  const { id } = call.run;
  const Chan = inboxChannel(id, call.inbox);
  const letter = stamped(service, call);
  const Data = await encode(service, letter);
  const request = call.requestId && longFingerprint(`${Chan}\n${call.requestId}`);
  // The start closes it, so that a try that runs at the same moment does not send the message too.
  const receipt = request && `${id}/~by/${request.slice(0, 24)}`;
  const select = (round: number, Cases: readonly CaseBody[]) =>
    service.request<ResultOut>({
      method: "POST",
      path: "/select",
      body: { Cases, Choice: "order" },
      requestId: request && `${request}.${round}`,
    });
  const wasOffered = (round: number) => request && select(round, [{ Op: 1, Chan: null }]).catch(unless("not_ready"));

  for (let round = 0, left = roundsMax; left > 0; round++) {
    // An inbox that belongs to the run goes with it, so no message is stored without a run.
    const inbox = await getChannel(service, Chan);
    const isOwned = inbox?.Owners?.includes(id) === true;
    const { Case, Error } = await select(round, [
      { Op: 1, Chan: receipt ?? null },
      { Op: 1, Chan: resultChannel(id) },
      isOwned ? { Op: 2, Chan, Data } : { Op: 1, Chan: null },
      { Op: 4 },
    ]);
    if (Error) throw service.error("closed", `${Chan} is closed.`);
    if (Case === cases.sent || Case === cases.created) return Case === cases.created;
    // An earlier try has gone on from here. It may have sent the message to a run that is deleted by now.
    if (await wasOffered(round + 1)) continue;
    if (await create(service, id, await firstStateOf(service, call, letter, receipt), request)) return true;
    await makeWay(service, call, isOwned && inbox.Values >= lettersMax);
    left--;
  }
  throw service.error("busy", `Others keep changing ${id}.`);
}

async function firstStateOf(service: Service, call: StartAndTell, letter: object, receipt: string | undefined) {
  const { run, inbox, callback } = call;
  const data = withMessage(run.data, inboxChannel(splitId(run.id).id, inbox), letter as Json);
  const state = firstState(run, await encode(service, data), callback);
  const Chan = inboxChannel(run.id, inbox);
  return {
    ...state,
    Make: [{ Chan, ...inboxBuffer(run.id) }],
    ...(receipt && { Close: [receipt], Own: [...(state.Own ?? []), receipt] }),
  };
}

/** The state exists, and has not taken the message. Prepares the next round: gives the run its inbox, or deletes it. */
async function makeWay(service: Service, { run: { id }, inbox, ifEnded }: StartAndTell, isFull: boolean) {
  // The sender needs no codec for the data of the run.
  const plain = { ...service, codec: undefined };
  const state = await stateOf(plain, id);
  if (state === undefined) return;
  const seen = await seeState(plain, state);
  if (seen === undefined) throw taken(service, id, "is not a run");
  if (hasEnded(seen)) {
    if (ifEnded !== "restart") throw service.error("ended", `${id} has ended.`);
    await forget(plain, id);
  } else if (isFull) throw service.error("too_many", `${inboxChannel(id, inbox)} has ${lettersMax} unread messages.`);
  else await makeInbox(service, id, inbox);
}
