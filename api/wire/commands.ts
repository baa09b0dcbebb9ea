/**
 * Turns bodies and headers into commands on states.
 *
 * The digest of a commit lets the engine recognise a repetition. It is the `CommitID` of the body, or else a hash of
 * its content, in which white space and the order of fields do not matter.
 */
import { createHash } from "node:crypto";
import type { Command, PatchCommand, PutCommand } from "../../select/command.js";
import type { Raw } from "../../select/types.js";
import type { ExtrasBody, PatchBody, PutBody } from "../../protocol/http/requests.js";
import type { BodyOf } from "../contract.js";
import { parseAtomicPatch, parseAtomicPut } from "./atomic.js";
import { isNull, parseCallback, parseContent, parseLaterTraits, parseExtras } from "./parts.js";
import { parseSelects, parseVars, rawOf } from "./parts.js";
import { present, type Present } from "../../protocol/frozen/present.js";
import type { Rules } from "../rules.js";
import { parseTraits } from "./traits.js";
import { plainText, refuse } from "./values.js";

const lockLengthMax = 256;
const commitIdLengthMax = 64;

/** Headers of requests that change something. */
export interface Preconditions {
  /** `Request-Id` */
  readonly requestId?: string;
  /** `If-Match` */
  readonly ifVersion?: number;
  /** `If-Match: *` is true, `If-None-Match: *` is false. */
  readonly ifExists?: boolean;
  /** `Slct-Lock` */
  readonly lock?: string;
}

export interface Target {
  readonly id: string;
  readonly given: Preconditions;
  readonly rules: Rules;
}

export function putCommand(body: PutBody, { id, given, rules }: Target): PutCommand {
  checkSameId(body.ID, id);
  const selects = parseSelects(body.Selects, "Selects", rules);
  const content = Object.assign(parseContent(body, rules), { selects }, parseExtras(body, selects, rules));
  const lock = lockOf(body.Lock, given.lock);
  const digest = lock === undefined ? "" : digestOf(body, content);
  const conditions = { ...mutation(given, { creates: lock === undefined }), ...parseAtomicPut(body, lock) };
  return present({ kind: "put", id, ...conditions, ...content, lock, digest });
}

export function patchCommand(body: PatchBody, { id, given, rules }: Target): PatchCommand {
  checkSameId(body.ID, id);
  const add = parseSelects(body.Add, "Add", rules);
  const vars = rawOf(body.Vars);
  const content = {
    data: rawOf(body.Data),
    vars: vars && (isNull(vars) ? null : parseVars(vars)),
    callback: body.Callback && parseCallback(body.Callback, rules),
    ...parseTraits(body),
    ...parseLaterTraits(body),
    add: add.length > 0 ? add : undefined,
    ...parseExtras(body, add, rules),
  };
  const lock = lockOf(body.Lock, given.lock);
  const digest = lock === undefined ? "" : digestOf(body, content);
  return present({ kind: "patch", id, ...mutation(given), ...parseAtomicPatch(body, lock), ...content, lock, digest });
}

export function lockCommand(
  body: BodyOf<"LockBody">,
  options: { id: string; given: Preconditions; forMs: number },
): Extract<Command, { kind: "lock" }> {
  const { id, given, forMs } = options;
  const lock = lockOf(body.Lock, given.lock);
  const paused = body.Paused ? (true as const) : undefined;
  return present({ kind: "lock", id, ...mutation(given), lock, forMs, details: rawOf(body.Details), paused });
}

/** The lock, from the body or from the header. */
export function lockOf(inBody: string | null | undefined, inHeader: string | undefined): string | undefined {
  if (inBody == null) return inHeader;
  if (inHeader !== undefined && inHeader !== inBody) refuse("Lock and the header Slct-Lock are different.");
  return plainText(inBody, "Lock", lockLengthMax);
}

/** A version that no state has. */
export const noVersion = -1;

/**
 * The fields of every command that changes a state or a channel.
 * @param creates the command makes something new; without it, it changes what exists
 */
export function mutation(
  { requestId, ifVersion, ifExists }: Preconditions,
  { creates }: { readonly creates: boolean } = { creates: false },
): Present<Pick<Preconditions, "requestId" | "ifVersion">> {
  return present({ requestId, ifVersion: ifExists === creates ? noVersion : ifVersion });
}

function checkSameId(inBody: string | null | undefined, id: string): void {
  if (inBody != null && inBody !== id)
    refuse(`The ID of the body, ${JSON.stringify(inBody)}, is not that of the path.`);
}

// --------------------------------------------------------------------------------------------------------- digest

type Digestible =
  Raw | null | boolean | number | string | readonly Digestible[] | { readonly [key: string]: Digestible | undefined };

/** Shorter JSON of users is added to the collected text. Longer JSON goes to the hash directly. */
const shortBytes = 1024;

function digestOf({ CommitID }: ExtrasBody, content: object): string {
  // No hash begins with "#".
  if (CommitID != null) return `#${plainText(CommitID, "CommitID", commitIdLengthMax)}`;
  const feed = new Feed();
  feed.add(content as Digestible);
  return feed.digest().slice(0, 22);
}

/** Collects text before it is hashed, because each call of a hash costs as much as many bytes. */
class Feed {
  readonly #hash = createHash("sha256");
  #text = "";

  /** Every piece is delimited, so that different contents never feed the same bytes. */
  add(value: Digestible): void {
    if (value instanceof Uint8Array) {
      this.#text += `#${value.length}:`;
      this.#addRaw(value);
    } else if (typeof value !== "object" || value === null) {
      this.#text += `${JSON.stringify(value)},`;
    } else if (Array.isArray(value)) {
      this.#text += "[";
      for (const item of value as readonly Digestible[]) this.add(item);
      this.#text += "]";
    } else {
      this.#text += "{";
      const fields = value as { readonly [key: string]: Digestible | undefined };
      for (const key in fields) {
        const field = fields[key];
        if (field === undefined) continue;
        this.#text += `${key}:`;
        this.add(field);
      }
      this.#text += "}";
    }
  }

  digest(): string {
    return this.#hash.update(this.#text).digest("base64url");
  }

  #addRaw(value: Raw): void {
    if (value.length < shortBytes) {
      this.#text += Buffer.from(value.buffer, value.byteOffset, value.length).toString();
    } else {
      this.#hash.update(this.#text).update(value);
      this.#text = "";
    }
  }
}
