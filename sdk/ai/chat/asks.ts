/**
 * Checks what a page has posted. From a message, it keeps only what a user can say: texts, and files with their
 * content.
 */
import type { UIMessage } from "ai";
import { inlineBytesMax } from "../../../protocol/large-values.ts";
import { seenMax, type Decision, type Post } from "./posts.ts";

/** A request that changes nothing. Its message is for the user. */
export class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** The largest body, if the nodes have a store for large values. A file takes a third more than its size. */
const bodyBytesMax = 32 * 1024 * 1024;
/** This is twice the maximum number of turns, because each turn has two messages. */
const removedMax = 2000;

type Fields = Readonly<Record<string, unknown>>;

/** @param hasStore whether the nodes have a store for large values */
export async function readPost(request: Request, hasStore: () => Promise<boolean>): Promise<Post> {
  // A page of another site cannot send this type without the server's consent.
  if (!/^application\/json\s*(;|$)/i.test(request.headers.get("content-type") ?? ""))
    throw new Refusal(415, "The body must have the type application/json.");
  const { action, turn: name, message, seen, removed, decisions } = fieldsOf(await readJson(request, hasStore));
  const turn = checkedName(name, "The name of a turn");
  if (action === "ask") {
    const lists = { seen: namesOf(seen, "seen", seenMax), removed: namesOf(removed, "removed", removedMax) };
    return { action, turn, message: messageOf(fieldsOf(message)), ...lists };
  }
  if (action === "decide") return { action, turn, decisions: listOf(decisions, "decisions").map(decisionOf) };
  if (action === "stop") return { action, turn };
  throw new Refusal(400, 'The action must be "ask", "decide" or "stop".');
}

export function checkedName(name: unknown, what: string): string {
  if (typeof name === "string" && /^[\w-][\w.-]{0,99}$/.test(name)) return name;
  throw new Refusal(400, `${what} must be 1 to 100 letters, digits, "_", "-" or ".", and not begin with ".".`);
}

function namesOf(list: unknown, name: string, countMax: number): string[] | undefined {
  const isName = (one: unknown) => typeof one === "string" && one.length <= 200;
  if (list === undefined || (Array.isArray(list) && list.length <= countMax && list.every(isName))) return list;
  throw new Refusal(400, `The field ${name} must be a list of at most ${countMax} names.`);
}

async function readJson({ body }: Request, hasStore: () => Promise<boolean>): Promise<unknown> {
  const reader = (body as ReadableStream<Uint8Array> | null)?.getReader();
  const decoder = new TextDecoder();
  let text = "";
  let bytes = 0;
  let bytesMax = inlineBytesMax;
  for (let read = await reader?.read(); read?.done === false; read = await reader?.read()) {
    bytes += read.value.length;
    if (bytes > bytesMax && (await hasStore())) bytesMax = bodyBytesMax;
    if (bytes > bytesMax) {
      const why = bytesMax < bodyBytesMax ? ", because the service has no store for large values (--values-to)" : "";
      throw new Refusal(413, `A message can have at most ${bytesMax} bytes${why}.`);
    }
    text += decoder.decode(read.value, { stream: true });
  }
  try {
    return JSON.parse(text);
  } catch {
    throw new Refusal(400, "The body is not JSON.");
  }
}

function messageOf({ id, role, parts }: Fields): UIMessage {
  if (role !== "user") throw new Refusal(400, 'The role of a message must be "user".');
  return { id: checkedName(id, "The ID of a message"), role, parts: listOf(parts, "parts").map(partOf) };
}

/** A file must have a `data:` URL. The worker would download any other URL, from inside your network. */
function partOf({ type, text, url, mediaType, filename }: Fields): UIMessage["parts"][number] {
  if (type === "text" && typeof text === "string") return { type, text };
  if (type === "file" && typeof url === "string" && url.startsWith("data:") && typeof mediaType === "string")
    return { type, url, mediaType, ...(typeof filename === "string" && { filename }) };
  throw new Refusal(400, "A part of a message must be a text, or a file with a data: URL.");
}

function decisionOf({ id, approved, reason, call }: Fields): Decision {
  const isOptionalText = (value: unknown) => value === undefined || typeof value === "string";
  if (typeof id === "string" && typeof approved === "boolean" && isOptionalText(reason) && isOptionalText(call))
    return { id, approved, reason, call };
  throw new Refusal(400, "A decision has an id, approved as true or false, and perhaps a text as its reason.");
}

function listOf(value: unknown, name: string): Fields[] {
  if (Array.isArray(value) && value.length > 0) return value.map(fieldsOf);
  throw new Refusal(400, `The ${name} must be a list that is not empty.`);
}

function fieldsOf(value: unknown): Fields {
  return typeof value === "object" && value !== null ? (value as Fields) : {};
}
