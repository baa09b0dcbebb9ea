/**
 * Makes the message that later turns have of an answer: what its page has shown, and what its model was told. The stream
 * has the first, and the journal of the run has the second.
 */
import { isToolUIPart, readUIMessageStream, type UIMessage, type UIMessageChunk } from "ai";
import type { Json } from "../../protocol/answers.js";
import { errorOf, readAs } from "../../protocol/format.js";
import { stepNameIn } from "../../protocol/operation.js";
import type { JournalEntry, Stored } from "../../protocol/run.js";
import type { Client } from "../client.js";
import { codingOf, type Access } from "../client/access.js";
import { read } from "../values/coding.js";
import { restore } from "../values/json.js";
import { publishedSoFar } from "./answer.js";
import { Chunks, type Turn } from "./chunks.js";
import { agentSteps, opBefore, readsHistories } from "./names.js";
import { answerId } from "./posts.js";
import { asItIs, isNote, type ModelOutput, type StoredMessage } from "./told.js";
import type { Answer } from "./types.js";

export interface Reader {
  readonly client: Client;
  readonly access: Access;
  readonly signal: AbortSignal;
}

export interface Shown {
  readonly message: UIMessage;
  /** By the ID of a tool call, the step that has published its output. */
  readonly announcers: ReadonlyMap<string, string>;
  /** It has an output, an approval or an error, of which the journal may say more. */
  readonly needsJournal: boolean;
}

/** With these statuses a provider objects to the content of a request. */
const refusalCodes: readonly unknown[] = ["400", "413", "415", "422"];
/** Some providers use them for an account without money too. */
const aboutAccount = /\b(credits?|billing|balance|quota|payment)\b/i;

/** The answer as far as it is published now, with an end for all that is open in it. */
export async function shownAnswer({ client, signal }: Reader, turn: Turn): Promise<Shown> {
  const chunks = new Chunks(turn);
  const [all, announcers] = [[chunks.first], new Map<string, string>()];
  let hasMore = false;
  for (const { value, step } of await publishedSoFar(client, turn, signal)) {
    hasMore ||= value.type === "error" || value.type === "tool-approval-request";
    const chunk = chunks.next(value);
    if (chunk) all.push(chunk);
    if (chunk?.type === "tool-output-available") announcers.set(chunk.toolCallId, step);
  }
  const stream = new ReadableStream<UIMessageChunk>({
    start(controller) {
      for (const chunk of [...all, ...chunks.last()]) controller.enqueue(chunk);
      controller.close();
    },
  });
  let message: UIMessage = { id: answerId(turn.name), role: "assistant", parts: [] };
  for await (message of readUIMessageStream({ stream }));
  return { message, announcers, needsJournal: hasMore || announcers.size > 0 };
}

export function hasWorkerForHistories(journal: readonly JournalEntry[]): boolean {
  const isMark = (entry: JournalEntry) => readAs(entry, "step")?.result?.value === readsHistories;
  return journal.some((entry) => stepNameIn(entry.is) === agentSteps.ui && isMark(entry));
}

export async function storedAnswer(reader: Reader, shown: Shown, journal: JournalEntry[]): Promise<StoredMessage> {
  const { message, announcers } = shown;
  const byOp = new Map(journal.map((entry) => [entry.op, entry]));
  const modelCalls = journal.filter(({ is }) => stepNameIn(is) === agentSteps.model);
  const approvals = new Map(modelCalls.flatMap(providerApprovalsIn));
  const parts: StoredMessage["parts"] = [];
  for (const part of message.parts) {
    const hasOutput = isToolUIPart(part) && part.state === "output-available" && !part.providerExecuted;
    const source = hasOutput && byOp.get(opBefore(announcers.get(part.toolCallId) ?? ""));
    const toldToModel = source && (await toldIn(reader, source, part.output));
    const approvalOfModel = isToolUIPart(part) ? approvals.get(part.toolCallId) : undefined;
    parts.push({ ...part, ...(toldToModel && { toldToModel }), ...(approvalOfModel && { approvalOfModel }) });
  }
  return { ...message, parts, ...(isRefusal(modelCalls.at(-1)) && { refusedByModel: true }) };
}

/** By the ID of a call, the ID under which the provider has asked for its approval. */
function providerApprovalsIn(entry: JournalEntry): [string, string | undefined][] {
  const { calls = [] } = (readAs(entry, "step")?.result?.value ?? {}) as Partial<Answer>;
  return calls.map(({ shownId, providerApprovalId }) => [shownId, providerApprovalId]);
}

/**
 * Undefined if the model got what the page has shown.
 * @param entry that of `toModelOutput`, or else of the tool's step or of the wait for its activity
 */
async function toldIn(
  { access, signal }: Reader,
  entry: JournalEntry,
  shown: unknown,
): Promise<ModelOutput | undefined> {
  const isConverted = stepNameIn(entry.is) === agentSteps.convert;
  if (!isConverted && !isNote(shown)) return undefined;
  const whole: unknown = await read(codingOf(access, { signal }), entry as unknown as Json);
  const stored = (whole as { readonly data?: Stored }).data ?? (whole as Stored);
  if (stored.value === undefined) return undefined;
  return isConverted ? (restore({ value: stored.value }) as ModelOutput) : asItIs(restore(stored));
}

function isRefusal(entry: JournalEntry | undefined): boolean {
  const { code, details, message = "" } = (entry && errorOf(entry)) ?? {};
  if (aboutAccount.test(message)) return false;
  return refusalCodes.includes(code) || (details as { readonly refused?: boolean } | undefined)?.refused === true;
}
