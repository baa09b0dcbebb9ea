/**
 * The public keys of the issuer, as this node has last fetched them. They stay in use while the issuer is away.
 *
 * The remote key set of `jose` does not fit: it forgets its keys during an outage, and then fetches for every request.
 */
import { setTimeout as pause } from "node:timers/promises";
import { calculateJwkThumbprint, createLocalJWKSet, type JSONWebKeySet } from "jose";
import type { Logger } from "pino";
import { askIssuer, discover, isProtected, IssuerAway } from "../../login/issuer.ts";
import { SlctError } from "../../protocol/errors.ts";

export interface KeyTimes {
  /** The keys are fetched this often, so that a key which the issuer has withdrawn ends here too. */
  readonly everyMs: number;
  /** The time until the next attempt after a failure. */
  readonly retryMs: number;
  /** The shortest pause between two fetches. Anybody can cause one, with a token that has an unknown key. */
  readonly pauseMs: number;
}

export const defaultKeyTimes: KeyTimes = { everyMs: 300_000, retryMs: 30_000, pauseMs: 2000 };
const keysMax = 100;
/** The most requests that wait for a fetch. */
const waitingMax = 256;

export interface KeySet {
  /** The identifier of the issuer as its tokens have it, which may differ from the setting by a final slash. */
  readonly issuer: string;
  readonly find: ReturnType<typeof createLocalJWKSet>;
  /** The thumbprint of each key (RFC 7638). */
  readonly thumbprints: ReadonlySet<string>;
  /** The origins that the console calls. */
  readonly origins: readonly string[];
}

export interface KeysOptions {
  readonly logger?: Pick<Logger, "info" | "warn"> | undefined;
  readonly times?: Partial<KeyTimes> | undefined;
}

export class IssuerKeys {
  readonly #issuer: string;
  readonly #logger: KeysOptions["logger"];
  readonly #times: KeyTimes;
  readonly #onFetched: (keys: KeySet) => void;
  #current: KeySet | undefined;
  /** Why the last fetch has failed. */
  #problem: string | undefined;
  #fetching: Promise<void> | undefined;
  #fetchedMs = -Infinity;
  #waiting = 0;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  /** Begins the first fetch. Nothing waits for it, so a node starts while the issuer is away. */
  constructor(issuer: string, onFetched: (keys: KeySet) => void, { logger, times }: KeysOptions) {
    this.#issuer = issuer;
    this.#onFetched = onFetched;
    this.#logger = logger;
    this.#times = { ...defaultKeyTimes, ...times };
    void this.fetch();
  }

  get current(): KeySet | undefined {
    return this.#current;
  }

  /**
   * Waits for the next fetch.
   * @throws SlctError `no_issuer`, `overloaded`
   */
  async fresh(): Promise<KeySet> {
    if (this.#waiting >= waitingMax)
      throw new SlctError("overloaded", "Too many requests wait for the keys of the issuer.");
    this.#waiting += 1;
    await this.fetch();
    this.#waiting -= 1;
    if (this.#problem === undefined && this.#current !== undefined) return this.#current;
    throw new SlctError("no_issuer", `This node lacks the key to verify your sign-in. ${this.#problem ?? ""}`.trim());
  }

  /** All callers share one fetch. The promise never rejects. */
  fetch(): Promise<void> {
    return (this.#fetching ??= this.#fetchInTurn().finally(() => (this.#fetching = undefined)));
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  async #fetchInTurn(): Promise<void> {
    const restMs = this.#fetchedMs + this.#times.pauseMs - performance.now();
    if (restMs > 0) await pause(restMs, undefined, { ref: false });
    const found = this.#isClosed ? undefined : await keysOf(this.#issuer).catch((error: Error) => error.message);
    this.#fetchedMs = performance.now();
    if (found === undefined || this.#isClosed) return;
    if (typeof found === "string") this.#onFailure(found);
    else this.#onKeys(found);
    clearTimeout(this.#timer);
    const nextMs = this.#problem === undefined ? this.#times.everyMs : this.#times.retryMs;
    this.#timer = setTimeout(() => void this.fetch(), nextMs).unref();
  }

  #onFailure(problem: string): void {
    const effect = this.#current ? "The last keys stay in use" : "Nobody can sign in at this node";
    if (problem !== this.#problem)
      this.#logger?.warn({ event: "issuer.failed" }, `${problem} ${effect}. Tokens of programs still work`);
    this.#problem = problem;
  }

  #onKeys(keys: KeySet): void {
    const before = this.#current?.thumbprints;
    if (this.#problem !== undefined || before?.symmetricDifference(keys.thumbprints).size !== 0)
      this.#logger?.info({ event: "issuer.keys", keys: keys.thumbprints.size }, `read the keys of ${this.#issuer}`);
    this.#problem = undefined;
    this.#current = keys;
    this.#onFetched(keys);
  }
}

/** @throws IssuerAway */
async function keysOf(issuer: string): Promise<KeySet> {
  const server = await discover(issuer);
  if (typeof server.jwks_uri !== "string") throw new IssuerAway(issuer, "it names no jwks_uri");
  const response = await askIssuer(issuer, server.jwks_uri);
  const { keys } = ((await response.json().catch(() => null)) ?? {}) as Partial<JSONWebKeySet>;
  if (!Array.isArray(keys)) throw new IssuerAway(issuer, `its jwks_uri has no keys (HTTP ${response.status})`);
  if (keys.length > keysMax) throw new IssuerAway(issuer, `it has more than ${keysMax} keys`);
  // A key of an unknown type must not spoil the others.
  const thumbprints = await Promise.all(keys.map((key) => calculateJwkThumbprint(key).catch(() => undefined)));
  const endpoints = [server.token_endpoint, server.revocation_endpoint].filter((url) => typeof url === "string");
  return {
    issuer: server.issuer,
    find: createLocalJWKSet({ keys: keys.filter((_, at) => thumbprints[at] !== undefined) }),
    thumbprints: new Set(thumbprints.filter((one) => one !== undefined)),
    origins: endpoints.filter(isProtected).map((url) => new URL(url).origin),
  };
}
