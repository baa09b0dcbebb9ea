/**
 * Random numbers that a replay repeats. They follow from the seed of the run, and cannot be guessed without it.
 *
 * Every scope of a run has its own stream. So a replay that leaves out old iterations of a loop still gets the same
 * numbers in the current one. The generator is ChaCha20 (RFC 8439): the seed is the key, the name of the stream is the
 * nonce.
 */
import { hashOf, longFingerprint } from "../../protocol/frozen/fingerprint.js";

const rounds = 10;
/** The words of "expand 16-byte k", which ChaCha uses with keys of 128 bits. */
const constants = [0x61707865, 0x3120646e, 0x79622d36, 0x6b206574];
const hexOfByte = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

export class Random {
  readonly #state = new Uint32Array(16);
  readonly #block = new Uint32Array(16);
  #at = 16;

  /** @param seed 32 hex digits */
  constructor(seed: string, stream: string) {
    const state = this.#state;
    state.set(constants);
    for (let i = 0; i < 4; i++) state[4 + i] = state[8 + i] = Number.parseInt(seed.slice(8 * i, 8 * i + 8), 16);
    state.set(nonceOf(stream), 13);
  }

  /** A number in [0, 1), with 53 random bits. */
  next(): number {
    const high = this.#word() >>> 5;
    const low = this.#word() >>> 6;
    return (high * 0x4000000 + low) / 2 ** 53;
  }

  /** A UUID of version 4. */
  uuid(): string {
    const hex = this.hex();
    const variant = ((Number.parseInt(hex.charAt(16), 16) & 3) | 8).toString(16);
    return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-${variant}${hex.slice(17, 20)}-${hex.slice(20)}`;
  }

  /** 128 random bits, as 32 hex digits. */
  hex(): string {
    let text = "";
    for (let i = 0; i < 4; i++) {
      const word = this.#word();
      for (let shift = 24; shift >= 0; shift -= 8) text += hexOfByte[(word >>> shift) & 255] as string;
    }
    return text;
  }

  #word(): number {
    if (this.#at === 16) {
      chacha(this.#state, this.#block);
      this.#state[12] = (this.#state[12] as number) + 1;
      this.#at = 0;
    }
    return this.#block[this.#at++] as number;
  }
}

/**
 * The seed of idempotency keys. It stands behind the run's own seed. So a run that repeats another one can get the
 * same keys, while all its other random values are new.
 */
export function keySeed(seed: string): string {
  return seed.slice(-32);
}

/** The data with the seed of the keys that follow these signals (sdk/interpreter/steps/messages.ts). */
export function afterMessages<Data extends { readonly seed: string }>(data: Data, messages: string | undefined): Data {
  return messages === undefined ? data : { ...data, seed: secret(keySeed(data.seed), "messages", messages) };
}

/** The seed of the keys of a message to an object. Each round of a repair sends a new message, which gets new keys. */
export function messageKeySeed(seed: string, round: number | undefined): string {
  return round ? secret(keySeed(seed), "message", String(round)) : keySeed(seed);
}

/** The ID of a signal, from a text that is the same whenever this signal is sent. */
export function signalId(source: string): string {
  return longFingerprint(source).slice(0, 16);
}

/** The name of an operation in a round of retries. Each round gets other IDs or keys from that name. */
export function inRound(op: string, round = 0): string {
  return round === 0 ? op : `${op} retry ${round}`;
}

/**
 * The seed of the idempotency keys of the child that `op` starts.
 *
 * @param epoch the epoch of the parent
 */
export function childKeySeed(seed: string, op: string, epoch: number | undefined): string {
  return new Random(keySeed(seed), `seed ${inRound(op, epoch)}`).hex();
}

/** The key of the child that the operation `op` starts, unless the code gives it an `id`. */
export function childKey(seed: string, op: string, start: Start): string {
  return new Random(seed, `child ${nameOfStart(op, start)}`).hex();
}

/** What tells the start of a child from earlier ones at the same operation. Its entry has these fields. */
export interface Start {
  readonly round?: number | undefined;
  readonly bugs?: number | undefined;
}

export function nameOfStart(op: string, { round, bugs }: Start): string {
  return inRound(bugs === undefined ? op : `${op} bug ${bugs}`, round);
}

/** Writes the block of `state` into `x`. */
function chacha(state: Uint32Array, x: Uint32Array): void {
  x.set(state);
  for (let round = 0; round < rounds; round++) {
    for (let i = 0; i < 4; i++) quarter(x, i, i + 4, i + 8, i + 12);
    for (let i = 0; i < 4; i++) quarter(x, i, ((i + 1) % 4) + 4, ((i + 2) % 4) + 8, ((i + 3) % 4) + 12);
  }
  for (let i = 0; i < 16; i++) x[i] = (x[i] as number) + (state[i] as number);
}

function quarter(x: Uint32Array, a: number, b: number, c: number, d: number): void {
  mix(x, a, b, d, 16);
  mix(x, c, d, b, 12);
  mix(x, a, b, d, 8);
  mix(x, c, d, b, 7);
}

/** Adds `by` to `to`, then XORs `to` into `turned` and rotates it by `bits`. */
function mix(x: Uint32Array, to: number, by: number, turned: number, bits: number): void {
  const sum = ((x[to] as number) + (x[by] as number)) >>> 0;
  x[to] = sum;
  const mixed = (x[turned] as number) ^ sum;
  x[turned] = (mixed << bits) | (mixed >>> (32 - bits));
}

/**
 * Three hashes of FNV-1a with different starting values, 96 bits in all. A nonce need not be secret: it only has to
 * differ between streams.
 */
function nonceOf(stream: string): number[] {
  return [0x811c9dc5, 0x01234567, 0x9e3779b9].map((begin) => hashOf(stream, begin));
}

/** A name that nobody can guess without the seed. */
export function secret(seed: string, kind: string, op: string): string {
  return new Random(seed, `${kind} ${op}`).hex();
}
