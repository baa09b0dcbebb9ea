/**
 * Base64 and SHA-256. Node.js has faster functions than the web platform, and its hash needs no turn of the event loop,
 * which keeps the test cluster deterministic.
 */

interface NodeBuffer extends Uint8Array {
  toString(encoding?: "base64"): string;
}

interface NodeGlobals {
  readonly Buffer?: {
    from(text: string, encoding: "base64"): NodeBuffer;
    from(memory: ArrayBufferLike, offset: number, length: number): NodeBuffer;
    byteLength(text: string): number;
  };
  readonly process?: {
    readonly getBuiltinModule?: (name: "node:crypto") => { hash(name: "sha256", data: Uint8Array): string };
  };
}

const node = globalThis as NodeGlobals;

/** Jest runs tests with classes of their own, so `instanceof` would miss those that Node makes. */
export function isUint8Array(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && Object.prototype.toString.call(value) === "[object Uint8Array]";
}

export function toBase64(bytes: Uint8Array): string {
  if (node.Buffer) return node.Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
  let binary = "";
  const chunk = 0x8000;
  for (let at = 0; at < bytes.length; at += chunk) binary += String.fromCharCode(...bytes.subarray(at, at + chunk));
  return btoa(binary);
}

/** The result has memory of its own, which it shares with no other buffer. */
export function fromBase64(text: string): Uint8Array {
  if (node.Buffer === undefined) return Uint8Array.from(atob(text), (char) => char.charCodeAt(0));
  const { buffer, byteOffset, length } = node.Buffer.from(text, "base64");
  const view = new Uint8Array(buffer, byteOffset, length);
  // A small Buffer is a part of a shared pool.
  return length === buffer.byteLength ? view : view.slice();
}

/** A `Buffer` over the same memory, where the platform has that class. */
export function bufferOf(bytes: Uint8Array): Uint8Array {
  return node.Buffer?.from(bytes.buffer, bytes.byteOffset, bytes.length) ?? bytes;
}

/** A replacer for `JSON.stringify`, which would write each byte of a `Uint8Array` as a field. */
export function bytesReplacer(_: string, value: unknown): unknown {
  return isUint8Array(value) ? { $slct: "bytes", base64: toBase64(value) } : value;
}

export function utf8Length(text: string): number {
  return node.Buffer?.byteLength(text) ?? new TextEncoder().encode(text).length;
}

/** The hash, in hex. */
export async function sha256(bytes: Uint8Array): Promise<string> {
  const crypto = node.process?.getBuiltinModule?.("node:crypto");
  if (crypto) return crypto.hash("sha256", bytes);
  const digest = await globalThis.crypto.subtle.digest("SHA-256", new Uint8Array(bytes));
  return Array.from(new Uint8Array(digest), (byte) => byte.toString(16).padStart(2, "0")).join("");
}
