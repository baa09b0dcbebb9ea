/**
 * Makes the message that later turns have of an answer: what its page has shown, and what its model was told. The stream
 * has the first, and the journal of the run has the second.
 */
import type { UIMessage, UIMessageChunk } from "ai";
import { errorOf } from "../../../runs/format/format.ts";
import { stepNameIn } from "../../../runs/format/operation.ts";
import type { JournalEntry } from "../../../runs/format/run.ts";
import { publishedSoFar } from "./answer.ts";
import { Chunks, type Turn } from "./chunks.ts";
import { isRefusal } from "../model/errors.ts";
import { agentSteps } from "../agent/names.ts";
import { answerId } from "./posts.ts";
import { outputOf, resultIn, storedCalls, storedEnds, type Reader, type StoredCall } from "./stored-calls.ts";
import { asItIs, isNote, type ModelOutput, type StoredMessage } from "../model/told.ts";
import { isToolUIPart, readUIMessageStream } from "../package.ts";

export interface Shown {
  readonly message: UIMessage;
  readonly steps: Chunks["steps"];
  /** The answer has a tool call or an error, about which the journal may say more. */
  readonly needsJournal: boolean;
}

/** The answer as far as it is stored now, with an end for all that is open in it. */
export async function shownAnswer(reader: Reader, turn: Turn): Promise<Shown> {
  const chunks = new Chunks(turn);
  const values = await publishedSoFar(reader.client, turn, reader.signal);
  const all = [chunks.first, ...values.flatMap(({ value, step }) => chunks.next(value, step) ?? [])];
  all.push(...chunks.last(await storedEnds(reader, turn, chunks)));
  const stream = new ReadableStream<UIMessageChunk>({
    start(controller) {
      for (const chunk of all) controller.enqueue(chunk);
      controller.close();
    },
  });
  let message: UIMessage = { id: answerId(turn.name), role: "assistant", parts: [] };
  for await (message of readUIMessageStream({ stream }));
  const { steps } = chunks;
  return { message, steps, needsJournal: steps.size > 0 || values.some(({ value }) => value.type === "error") };
}

export async function storedAnswer(reader: Reader, shown: Shown, journal: JournalEntry[]): Promise<StoredMessage> {
  const { message, steps } = shown;
  const calls = new Map((await storedCalls(reader, journal, steps)).map((call) => [call.shownId, call]));
  const parts: StoredMessage["parts"] = [];
  for (const part of message.parts) {
    const call = isToolUIPart(part) ? calls.get(part.toolCallId) : undefined;
    const hasOutput = call && isToolUIPart(part) && part.state === "output-available" && !part.providerExecuted;
    const toldToModel = hasOutput && (await toldOf(reader, call, part.output));
    const approvalOfModel = call?.providerApprovalId;
    parts.push({ ...part, ...(toldToModel && { toldToModel }), ...(approvalOfModel && { approvalOfModel }) });
  }
  const lastCall = journal.findLast(({ is }) => stepNameIn(is) === agentSteps.model);
  return { ...message, parts, ...(lastCall && isRefusal(errorOf(lastCall)) && { refusedByModel: true }) };
}

/** Undefined if the model got what the page has shown. */
async function toldOf(reader: Reader, call: StoredCall, shown: unknown): Promise<ModelOutput | undefined> {
  const conversion = call.entries.find(({ is }) => stepNameIn(is) === agentSteps.convert);
  const converted = await resultIn(reader, conversion);
  if (converted) return converted.value as ModelOutput;
  const output = isNote(shown) ? await outputOf(reader, call) : undefined;
  return output && asItIs(output.value);
}
