/**
 * Asks a run, and waits for its answer. runs/format/ask.ts has the format.
 */
import type { ResultOut } from "../../protocol/responses.js";
import { answerIn, endedText, notTakenText, type Answer, type Question } from "../format/ask.js";
import { explainBriefly } from "../views/explanation.js";
import { longFingerprint } from "../../protocol/frozen/fingerprint.js";
import { resultChannel } from "../../protocol/frozen/names.js";
import { answerChannel, prefixOf, requestChannel, requestNameIn, typeOf } from "../../protocol/names.js";
import { isHidden } from "../../protocol/large-values.js";
import { caseOps } from "../format/operation.js";
import { channelPath } from "../../protocol/paths.js";
import type { CaseBody } from "../../protocol/requests.js";
import { isEnvelope, startSelect, wakeSelect } from "../format/run.js";
import type { WorkersOut } from "../../protocol/runs.js";
import { wouldMove } from "../../protocol/serves.js";
import type { Seen } from "../views/summary.js";
import { writeChange } from "./change.js";
import type { Service } from "./service.js";
import {
  apart,
  checkReadable,
  decode,
  encodeShared,
  endedForSender,
  get,
  getChannel,
  seeRun,
  unless,
} from "./states.js";
import { stamped, type Message } from "./tell.js";

export interface Asking extends Pick<Message, "letter" | "from" | "requestId"> {
  readonly name: string;
  /** For the run to take the request, and to answer it. */
  readonly waitMs: number;
}

/** The longest wait of one select. */
const legMs = 40_000;

/** @throws `not_found`, `encoded`, `ended`; `not_ready` if the run has not taken the request; `timeout` if it has */
export async function ask(service: Service, id: string, asking: Asking): Promise<Answer> {
  const { name, requestId = service.newSeed() } = asking;
  const endMs = service.nowMs() + asking.waitMs;
  const createdAt = await apart(service, (own) => prepare(own, id, asking));
  const reply = longFingerprint(JSON.stringify([name, requestId]));
  const answers = answerChannel(id, reply);
  // The answer is the first case, so a repetition gets it also after the end of the run.
  const ends = [answers, resultChannel(id)].map((Chan): CaseBody => ({ Op: caseOps.recv, Chan }));

  if (asking.requestId === undefined || !(await wasTaken(service, answers))) {
    const question: Question = { reply, ...stamped(service, asking) };
    const send: CaseBody = {
      Op: caseOps.send,
      Chan: requestChannel(id, name),
      Data: await encodeShared(service, question),
    };
    const first = await selectUntil(service, [...ends, send], endMs, longFingerprint(answers));
    if (first === undefined) throw await notTaken(service, id, name);
    if (first.Error) throw service.error("closed", `${requestChannel(id, name)} is closed.`);
    if (first.Op === caseOps.recv) return answerOf(service, first, { id, name });
    if (first.At < Math.floor(createdAt))
      throw service.error("ended", `An earlier run with the ID ${id} has taken this request. Use a new request ID.`);
  }
  const result = await selectUntil(service, ends, endMs);
  if (result) return answerOf(service, result, { id, name });

  await noteTaken(service, id, answers);
  const advice = `Repeat it with the request ID ${requestId} to get the answer.`;
  const message = `${id} has taken the request ${name}, but has not answered yet. ${advice}`;
  throw service.error("timeout", message, { reason: "taken", RequestID: requestId });
}

/** @returns when the run was created. @throws `not_found`, `encoded` */
async function prepare(service: Service, id: string, { name, letter }: Asking): Promise<number> {
  const seen = await seeRun(service, id);
  const { state } = seen;
  // A caller that has encoded its request can decode the answer.
  if (!isHidden(letter.value)) checkReadable(service, seen);
  if (await mustMoveFirst(service, seen, requestChannel(id, name))) {
    const Add = [{ ID: wakeSelect, Cases: [{ Op: caseOps.default }] }];
    await writeChange(service, state, { Amend: true, Add }, { ifVersion: state.Version }).catch(
      unless("version_mismatch", "too_many", "forbidden"),
    );
  }
  return state.CreatedAt;
}

/** A run moves to new code only when it wakes up, and that code may have added the request. */
async function mustMoveFirst(service: Service, { state, run }: Seen, chan: string): Promise<boolean> {
  const willListen = state.Selects.some(
    ({ ID, Cases }) => ID === startSelect || Cases.some(({ Chan }) => Chan === chan),
  );
  if (state.Status !== "waiting" || run === undefined || run.task || willListen) return false;
  if (!(await service.has("atomicChanges"))) return false;
  const prefix = prefixOf(typeOf(state.ID));
  const asked = service.workers?.(prefix) ?? get<WorkersOut>(service, "/workers", { prefix });
  const { Workers = [] } = (await asked.catch(unless("forbidden"))) ?? {};
  return wouldMove(Workers, state.ID, run.version);
}

/** Undefined if no case was ready in time. */
async function selectUntil(
  service: Service,
  Cases: readonly CaseBody[],
  endMs: number,
  requestId?: string,
): Promise<ResultOut | undefined> {
  for (let leftMs = Math.max(0, endMs - service.nowMs()); ; leftMs -= legMs) {
    const query = { wait: Math.ceil(Math.min(leftMs, legMs)) / 1000 };
    const result = await service
      .request<ResultOut>({ method: "POST", path: "/select", query, body: { Cases, Choice: "order" }, requestId })
      .catch(unless("not_ready"));
    if (result !== undefined || leftMs <= legMs) return result;
  }
}

/** The service remembers a request ID for a day, but an answer can take longer. So the run owns the channel from now on. */
async function noteTaken(service: Service, Owner: string, answers: string): Promise<void> {
  const body = { Buffer: 0, KeepWaiters: true, Owner };
  await service.request({ method: "PUT", path: channelPath(answers), body }).catch(unless("closed", "exists"));
}

async function wasTaken(service: Service, answers: string): Promise<boolean> {
  const channel = await getChannel(service, answers);
  return (channel?.Owners ?? []).length > 0;
}

async function notTaken(service: Service, id: string, name: string): Promise<Error> {
  const { state } = await seeRun(service, id);
  const cases = state.Selects.flatMap(({ Cases }) => Cases).filter(({ Op }) => Op === caseOps.recv);
  const names = cases.flatMap(({ Chan }) => requestNameIn(Chan) ?? []);
  const waits = names.length > 0 ? `It waits for the request ${names.join(" or ")}` : "It waits for no request now";
  const why = state.Status === "waiting" ? waits : explainBriefly(state, []);
  return service.error("not_ready", `${notTakenText(id, name)} ${why}.`);
}

async function answerOf(
  service: Service,
  { Case, Data }: ResultOut,
  { id, name }: { id: string; name: string },
): Promise<Answer> {
  if (Case > 0) throw await endedForSender(service, id, endedText(id, name));
  const answer = await decode(service, Data);
  if (!isEnvelope(answer)) return answerIn(answer);
  throw service.error("encoded", `The run has answered, but the codec ${answer.codec} hides its answer.`, {
    reason: "taken",
  });
}
