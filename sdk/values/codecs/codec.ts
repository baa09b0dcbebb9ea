/**
 * Codecs: how the values of users are stored, for example packed or encrypted.
 *
 * The service cannot read encoded data. A codec's output is stored in an envelope with the codec's name, so data
 * that was written with another codec stays readable for everyone who has that codec. `Vars` are never encoded: they
 * are there to be read by people.
 */
import { sealedIn } from "../../../runs/stored.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import { keysIn } from "../../../protocol/large-values.ts";
import { isEnvelope, type Envelope } from "../../../runs/format/run.ts";
import { fromBase64, toBase64 } from "../stored/bytes.ts";
import { cipherOf } from "./cipher.ts";
import { SlctError } from "../errors.ts";

/** Turns JSON text into the bytes that are stored for a run, and back. Both functions may throw. */
export interface Codec {
  /** The name is stored with the data, so that a reader finds the codec that can read it. */
  readonly name: string;
  readonly encode: (text: string) => Promise<Uint8Array> | Uint8Array;
  readonly decode: (bytes: Uint8Array) => Promise<string> | string;
  /**
   * False for a codec that only packs or compresses. A worker with any other one makes the nodes refuse plain values
   * for its workflows. Default true.
   */
  readonly encrypts?: boolean | undefined;
  /** @deprecated A codec always covers all values. */
  readonly covers?: "all" | undefined;
}

/** Options of {@link encrypted}. */
export interface EncryptionOptions extends Pick<Codec, "covers"> {
  /** The name of the key. It is stored unencrypted with the data. Default `1`. */
  readonly name?: string | undefined;
}

/** The first codec writes, all of them read. An empty list is plain JSON. */
export type Codecs = readonly Codec[];

/** @throws TypeError */
export function codecList(codec: Codec | Codecs | undefined): Codecs {
  if (codec === undefined) return [];
  const codecs = "encode" in codec ? [codec] : codec;
  for (const one of codecs) checkCovers(one);
  return codecs;
}

function checkCovers({ covers = "all" }: { readonly covers?: unknown }): void {
  if (covers !== "all")
    throw new TypeError("A codec covers all values. Remove `covers`, and give the key to all readers");
}

export async function encode(codecs: Codecs, value: object): Promise<object> {
  const [codec] = codecs;
  if (codec === undefined) return value;
  const text = JSON.stringify(value);
  const bytes = toBase64(await codec.encode(text));
  const values = keysIn(text);
  return { codec: codec.name, bytes, ...(values.length > 0 && { values }) } satisfies Envelope;
}

/** @throws SlctError `bad_answer` when no codec in `codecs` can read `value`, now or ever */
export async function decode(codecs: Codecs, value: Json | undefined): Promise<Json | undefined> {
  const whole = sealedIn(value);
  // A reader with another key still gets the error.
  if (whole && codecs.some(({ name }) => name === whole.codec))
    return decode(codecs, whole as unknown as Json).catch(() => value);
  if (!isEnvelope(value)) return value;
  const codec = codecNamed(codecs, value.codec);
  const details = { Codec: value.codec };
  try {
    return JSON.parse(await codec.decode(fromBase64(value.bytes))) as Json;
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new SlctError("bad_answer", `the codec ${value.codec} cannot read what was stored: ${why}`, {
      cause,
      details,
    });
  }
}

/** @throws SlctError `bad_answer` */
export function codecNamed(codecs: Codecs, name: string): Codec {
  const codec = codecs.find((one) => one.name === name);
  if (codec !== undefined) return codec;
  const message = `nothing here reads what the codec ${name} wrote. Each client and each worker needs it in its option \`codec\``;
  throw new SlctError("bad_answer", message, { details: { Codec: name } });
}

/**
 * A codec that encrypts with AES-GCM. To change the key, give a list of codecs with different key names.
 * @param key 16 or 32 raw bytes
 * @param options a string is the name of the key
 * @throws TypeError for an unknown option
 */
export function encrypted(key: Uint8Array, options: EncryptionOptions | string = {}): Codec {
  const given = typeof options === "object" && options !== null ? options : { name: options };
  const { name: keyName = "1", covers, ...unknown } = given;
  if (Object.keys(unknown).length > 0) throw new TypeError("encrypted: the only option is `name`");
  checkCovers({ covers });
  return { name: `aes-gcm:${keyName}`, ...cipherOf(key) };
}

/** Makes a codec of a library with `pack` and `unpack`: `packed("msgpack", msgpackr)`. */
export function packed(
  name: string,
  library: { readonly pack: (value: unknown) => Uint8Array; readonly unpack: (bytes: Uint8Array) => unknown },
): Codec {
  return {
    name,
    encrypts: false,
    encode: (text) => library.pack(JSON.parse(text)),
    decode: (bytes) => JSON.stringify(library.unpack(bytes)),
  };
}
