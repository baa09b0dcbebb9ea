/** Asks a run, and waits for its reply. runs/format/ask.ts has the format. */
import { caseOps } from "../../protocol/http/case-ops.ts";
import type { ResultOut } from "../../protocol/http/responses.ts";
import { replyIn, endedText, notTakenText, takenText, type AskReply, type Question } from "../format/ask.ts";
import { explainBriefly } from "../views/explanation.ts";
import { longFingerprint } from "../../protocol/frozen/fingerprint.ts";
import { resultChannel } from "../../protocol/frozen/names.ts";
import { replyChannel, prefixOf, requestChannel, requestNameIn, typeOf } from "../../protocol/names.ts";
import { isHidden } from "../../protocol/large-values.ts";
import type { CaseBody } from "../../protocol/http/requests.ts";
import { isEnvelope, startSelect, wakeSelect } from "../format/run.ts";
import { wouldMove } from "../../protocol/serves.ts";
import type { RunView } from "../views/summary.ts";
import { writeChange } from "./change.ts";
import type { StateApi } from "./service.ts";
import { apart, checkReadable, decode, encodeShared, endedForSender, loadRun, ignoring } from "./states.ts";
import { stamped, type Message } from "./tell.ts";

export interface Asking extends Pick<Message, "storedSignal" | "by" | "requestId"> {
  readonly name: string;
  /** The time that the run gets to take the request and to reply. */
  readonly waitMs: number;
  /** The caller may not read the run, so no error says what the run does. */
  readonly isBlind?: boolean;
}

/** The longest wait of one select. */
const legMs = 40_000;

/**
 * @throws `not_found`, `encoded`, `ended`; `not_ready` if the run has not taken the request; `timeout` if it has taken
 *   the request and has not replied
 */
export async function ask(service: StateApi, id: string, asking: Asking): Promise<AskReply> {
  const { name, requestId = service.newSeed() } = asking;
  const endMs = service.nowMs() + asking.waitMs;
  const createdAt = await apart(service, (own) => prepare(own, id, asking));
  const reply = longFingerprint(JSON.stringify([name, requestId]));
  const replies = replyChannel(id, reply);
  // The reply is the first case, so a repeated request gets it even after the end of the run.
  const ends = [replies, resultChannel(id)].map((Chan): CaseBody => ({ Op: caseOps.recv, Chan }));

  if (asking.requestId === undefined || !(await wasTaken(service, replies))) {
    const question: Question = { reply, ...stamped(service, asking) };
    const send: CaseBody = {
      Op: caseOps.send,
      Chan: requestChannel(id, name),
      Data: await encodeShared(service, question),
    };
    const first = await selectUntil(service, [...ends, send], endMs, longFingerprint(replies));
    if (first === undefined) throw await notTaken(service, id, asking);
    if (first.Error) throw service.error("closed", `${requestChannel(id, name)} is closed.`);
    if (first.Op === caseOps.recv) return replyOf(service, first, { id, name });
    if (first.At < Math.floor(createdAt))
      throw service.error("ended", `An earlier run with the ID ${id} has taken this request. Use a new request ID.`);
    const closed = await service.closedSoon?.(id, replies, endMs - service.nowMs());
    if (closed === "deleted") throw await endedForSender(service, id, endedText(id, name));
    if (closed) return replyOf(service, { Case: 0, Data: closed.Value }, { id, name });
  }
  const result = await selectUntil(service, ends, endMs);
  if (result) return replyOf(service, result, { id, name });

  await noteTaken(service, id, replies);
  throw service.error("timeout", takenText(id, name, requestId), { reason: "taken", RequestID: requestId });
}

/**
 * Checks the run, and wakes it if it must move to new code first.
 *
 * @returns when the run was created
 * @throws `not_found`, `encoded`
 */
async function prepare(service: StateApi, id: string, { name, storedSignal }: Asking): Promise<number> {
  const view = await loadRun(service, id);
  const { state } = view;
  // A caller that has encoded its request can decode the reply.
  if (!isHidden(storedSignal.value)) checkReadable(service, view);
  if (await mustMoveFirst(service, view, requestChannel(id, name))) {
    const Add = [{ ID: wakeSelect, Cases: [{ Op: caseOps.default }] }];
    await writeChange(service, state, { Amend: true, Add }, { ifVersion: state.Version }).catch(
      ignoring("version_mismatch", "too_many", "forbidden"),
    );
  }
  return state.CreatedAt;
}

/** A run moves to new code only when it wakes up, and that code may have added the request. */
async function mustMoveFirst(service: StateApi, { state, run }: RunView, chan: string): Promise<boolean> {
  const willListen = state.Selects.some(
    ({ ID, Cases }) => ID === startSelect || Cases.some(({ Chan }) => Chan === chan),
  );
  if (state.Status !== "waiting" || run === undefined || run.task || willListen) return false;
  const prefix = prefixOf(typeOf(state.ID));
  const asked = service.workers?.(prefix) ?? service.inspect("workers", prefix);
  const { Workers = [] } = (await asked.catch(ignoring("forbidden"))) ?? {};
  return wouldMove(Workers, state.ID, run.version);
}

/** Undefined if no case was ready in time. */
async function selectUntil(
  service: StateApi,
  Cases: readonly CaseBody[],
  endMs: number,
  requestId?: string,
): Promise<ResultOut | undefined> {
  for (let leftMs = Math.max(0, endMs - service.nowMs()); ; leftMs -= legMs) {
    const result = await service.select({ Cases }, { waitMs: Math.ceil(Math.min(leftMs, legMs)), requestId });
    if (result !== undefined || leftMs <= legMs) return result;
  }
}

/**
 * The service remembers a request ID for a day, but a reply can take longer. So the run becomes the owner of the reply
 * channel, which tells a repeated request that the run has taken it.
 */
async function noteTaken(service: StateApi, Owner: string, replies: string): Promise<void> {
  await service.makeChannel({ Chan: replies, Buffer: 0, KeepWaiters: true, Owner }).catch(ignoring("closed", "exists"));
}

async function wasTaken(service: StateApi, replies: string): Promise<boolean> {
  const channel = await service.getChannel(replies);
  return (channel?.Owners ?? []).length > 0;
}

async function notTaken(service: StateApi, id: string, { name, isBlind }: Asking): Promise<Error> {
  if (isBlind) return service.error("not_ready", notTakenText(id, name));
  const { state } = await loadRun(service, id);
  const cases = state.Selects.flatMap(({ Cases }) => Cases).filter(({ Op }) => Op === caseOps.recv);
  const names = cases.flatMap(({ Chan }) => requestNameIn(Chan) ?? []);
  const waits = names.length > 0 ? `It waits for the request ${names.join(" or ")}` : "It waits for no request now";
  const why = state.Status === "waiting" ? waits : explainBriefly(state, []);
  return service.error("not_ready", `${notTakenText(id, name)} ${why}.`);
}

async function replyOf(
  service: StateApi,
  { Case, Data }: Pick<ResultOut, "Case" | "Data">,
  { id, name }: { id: string; name: string },
): Promise<AskReply> {
  if (Case > 0) throw await endedForSender(service, id, endedText(id, name));
  const reply = await decode(service, Data);
  if (!isEnvelope(reply)) return replyIn(reply);
  throw service.error("encoded", `The run has replied, but the codec ${reply.codec} hides its reply.`, {
    reason: "taken",
  });
}
