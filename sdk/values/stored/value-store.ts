/**
 * Puts one value into the store of the nodes, and gets one from there. A value that one run has just put or got is not
 * uploaded again: a result is often passed on to a child, an activity, and the end of its run. Other runs upload their
 * own, because that object may be deleted or lost by then.
 */
import { parseExactly } from "../../../protocol/forms.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import { FieldReader } from "../../../protocol/field-reader.ts";
import { beginningLength, isBytes, parseKey, type Bytes, type Reference } from "../../../protocol/large-values.ts";
import { fromBase64, sha256, toBase64 } from "./bytes.ts";
import { codecNamed, type Codecs } from "../codecs/codec.ts";
import { SlctError } from "../errors.ts";
import { wellFormed } from "../excerpt.ts";
import { checkSize, sizeOf } from "./size.ts";
import type * as web from "../web.ts";

export interface TransferOptions {
  readonly signal?: web.AbortSignal | undefined;
  /** The time for all attempts. The time that the size of the value needs is added. */
  readonly timeoutMs?: number | undefined;
  readonly onRetry?: ((error: SlctError) => void) | undefined;
}

/** The routes `/value` of the nodes. */
export interface ValueRoutes {
  hasStore(options: TransferOptions): Promise<boolean>;
  /** @returns the key */
  upload(bytes: Uint8Array, sha256: string, options: TransferOptions): Promise<string>;
  download(reference: Pick<Reference, "$slct" | "bytes">, options: TransferOptions): Promise<Uint8Array>;
}

/**
 * The values that one run, or one call of a client, has put or got. The keys have the codec and the hash of the value,
 * and the oldest value is first.
 */
export type RecentValues = Map<string, { readonly reference: Promise<Reference>; readonly atMs: number }>;

/** The parts of a `Coding` that a transfer needs. */
export interface Transfer {
  readonly codecs: Codecs;
  readonly options?: TransferOptions;
  readonly recent?: RecentValues | undefined;
}

/**
 * A reference is used again for this long. That is safe, because a sweep keeps a value for much longer after it has
 * last seen it.
 */
const recentMsMax = 600_000;
const recentMax = 1000;

export class ValueStore {
  readonly #routes: ValueRoutes;
  readonly #nowMs: () => number;

  constructor(routes: ValueRoutes, nowMs: () => number) {
    this.#routes = routes;
    this.#nowMs = nowMs;
  }

  exists(options: TransferOptions): Promise<boolean> {
    return this.#routes.hasStore(options);
  }

  /**
   * Uploads a value, encoded with the first codec.
   *
   * @param text the JSON of `value`
   * @throws SlctError `too_large`, and errors of requests
   */
  async put(value: Json, text: string, { codecs: [codec], options = {}, recent }: Transfer): Promise<Reference> {
    checkSize(sizeOf(value, text));
    const binary = codec === undefined && isBytes(value);
    const plain = binary ? fromBase64(value.base64) : new TextEncoder().encode(text);
    const hash = await sha256(plain);
    const name = nameOf({ codec: codec?.name, binary }, hash);
    const last = recent?.get(name);
    // The other upload may have had another signal or a shorter timeout, so its failure does not fail this one.
    const known = last && this.#nowMs() - last.atMs < recentMsMax && (await last.reference.catch(() => false));
    if (typeof known === "object") return known;
    const upload = async (): Promise<Reference> => {
      const bytes = codec ? await codec.encode(text) : plain;
      const $slct = await this.#routes.upload(bytes, codec ? await sha256(bytes) : hash, options);
      if (codec) return { $slct, bytes: bytes.length, codec: codec.name };
      if (binary) return { $slct, bytes: bytes.length, binary };
      return { $slct, bytes: bytes.length, begins: beginningOf(text) };
    };
    return this.#remember(recent, name, upload());
  }

  /** @throws SlctError `bad_answer` if the object is damaged or no codec reads it; errors of requests */
  async get(reference: Reference, { codecs, options = {}, recent }: Transfer): Promise<Json> {
    const { $slct: key, binary } = reference;
    const codec = reference.codec === undefined ? undefined : codecNamed(codecs, reference.codec);
    const bytes = await this.#routes.download(reference, options);
    const hash = await sha256(bytes);
    if (hash !== parseKey(key)?.sha256)
      throw new SlctError("bad_answer", `the large value ${key} is damaged in the store: its hash is wrong`);
    try {
      let text: string | undefined;
      if (codec) text = await codec.decode(bytes);
      else if (!binary) text = new TextDecoder().decode(bytes);
      // Nodes do not parse an upload, so it can have any integer. Only an SDK encodes values, and there a number of any size is a double.
      const parse = codec ? JSON.parse : parseExactly;
      const value = text === undefined ? bytesOf(bytes) : (parse(text) as Json);
      const plainHash = codec ? await sha256(new TextEncoder().encode(text)) : hash;
      void this.#remember(recent, nameOf(reference, plainHash), Promise.resolve(reference));
      return value;
    } catch (cause) {
      const details = codec ? { Codec: codec.name } : {};
      const why = cause instanceof Error ? cause.message : String(cause);
      throw new SlctError("bad_answer", `the large value ${key} cannot be read: ${why}`, { cause, details });
    }
  }

  /**
   * Reads some fields of a value without parsing all of it.
   *
   * @returns a value that has these fields, or undefined if the stored value is no plain JSON
   */
  async fields(reference: Reference, names: readonly string[], { options = {} }: Transfer): Promise<Json | undefined> {
    if (reference.binary ?? reference.codec) return undefined;
    const reader = new FieldReader(names);
    reader.add(await this.#routes.download(reference, options));
    return reader.end();
  }

  #remember(recent: RecentValues | undefined, name: string, reference: Promise<Reference>): Promise<Reference> {
    if (recent === undefined) return reference;
    recent.delete(name);
    recent.set(name, { reference, atMs: this.#nowMs() });
    const [oldest] = recent.keys();
    if (recent.size > recentMax && oldest !== undefined) recent.delete(oldest);
    return reference;
  }
}

function nameOf(form: { readonly codec?: string | undefined; readonly binary?: boolean }, hash: string): string {
  return JSON.stringify([hash, form.binary ?? false, form.codec]);
}

function bytesOf(bytes: Uint8Array): Bytes {
  return { $slct: "bytes", base64: toBase64(bytes) };
}

/** A slice of a string keeps all of it in memory, so this makes a copy. */
function beginningOf(text: string): string {
  return JSON.parse(JSON.stringify(wellFormed(text.slice(0, beginningLength)))) as string;
}
