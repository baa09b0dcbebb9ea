/**
 * AES-GCM for the codec `encrypted`. The stored bytes are the nonce, the ciphertext and the tag.
 *
 * The web platform sends each value to another thread, which costs much more than the encryption. So Node.js uses its
 * own functions.
 */

export interface Cipher {
  readonly encode: (text: string) => Promise<Uint8Array>;
  readonly decode: (bytes: Uint8Array) => Promise<string>;
}

const ivBytes = 12;
const tagBytes = 16;
const decoder = new TextDecoder();

export function cipherOf(key: Uint8Array): Cipher {
  const copy = new Uint8Array(key);
  return nodeCipher(copy) ?? webCipher(copy);
}

/** Undefined on other platforms. */
function nodeCipher(key: Uint8Array): Cipher | undefined {
  const node = (globalThis as { readonly process?: Partial<NodeJS.Process> }).process?.getBuiltinModule?.(
    "node:crypto",
  );
  if (node === undefined) return undefined;
  const algorithm = `aes-${key.length * 8}-gcm` as "aes-256-gcm";
  const options = { authTagLength: tagBytes };
  let imported: ReturnType<typeof node.createSecretKey> | undefined;
  const secretKey = () => {
    if (![16, 24, 32].includes(key.length)) throw new TypeError(`Invalid key length: ${key.length} bytes`);
    return (imported ??= node.createSecretKey(key));
  };
  const seal = (text: string) => {
    const iv = newIv();
    const cipher = node.createCipheriv(algorithm, secretKey(), iv, options);
    return joined([iv, cipher.update(text, "utf8"), cipher.final(), cipher.getAuthTag()]);
  };
  const open = (bytes: Uint8Array) => {
    if (bytes.length < ivBytes + tagBytes) throw new RangeError("The data is too short");
    const decipher = node.createDecipheriv(algorithm, secretKey(), bytes.subarray(0, ivBytes), options);
    const opened = decipher.setAuthTag(bytes.subarray(-tagBytes)).update(bytes.subarray(ivBytes, -tagBytes));
    // This checks the tag.
    decipher.final();
    return decoder.decode(opened);
  };
  return { encode: (text) => Promise.resolve(text).then(seal), decode: (bytes) => Promise.resolve(bytes).then(open) };
}

export function webCipher(key: Uint8Array): Cipher {
  const name = "AES-GCM";
  let imported: ReturnType<typeof crypto.subtle.importKey> | undefined;
  const cryptoKey = () =>
    (imported ??= crypto.subtle.importKey("raw", new Uint8Array(key), name, false, ["encrypt", "decrypt"]));
  return {
    async encode(text) {
      const iv = newIv();
      const sealed = await crypto.subtle.encrypt({ name, iv }, await cryptoKey(), new TextEncoder().encode(text));
      return joined([iv, new Uint8Array(sealed)]);
    },
    async decode(bytes) {
      const own = new Uint8Array(bytes);
      const params = { name, iv: own.subarray(0, ivBytes) };
      return decoder.decode(await crypto.subtle.decrypt(params, await cryptoKey(), own.subarray(ivBytes)));
    },
  };
}

function newIv(): Uint8Array<ArrayBuffer> {
  return crypto.getRandomValues(new Uint8Array(ivBytes));
}

function joined(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
