/**
 * Makes a call to S3: signs and sends it, and repeats it while that can help. All calls of a store are idempotent.
 */
import { setTimeout as pause } from "node:timers/promises";
import { backoffMsOf, retryLimits, type RetryLimits } from "../retries.ts";
import { HangError, StoreError, type Upload } from "../store.ts";
import { requestUrl, type Address, type Environment } from "./address.ts";
import { credentialSource, type Credentials, type CredentialSource } from "./credentials.ts";
import { exchange, type ExchangeLimits, type Incoming, type Outgoing } from "./exchange.ts";
import { errorCodeOf, failureOfConnection, failureOfContent, failureOfResponse, type Failure } from "./failures.ts";
import { contentHeaders, sign, streamHeaders } from "./signing.ts";
import { receiveStream, sendStream } from "./streaming.ts";

export interface Limits extends ExchangeLimits, RetryLimits {
  readonly credentialsMsMax: number;
}

const defaultLimits: Limits = {
  ...retryLimits,
  silenceMsMax: 15_000,
  attemptMsMax: 600_000,
  credentialsMsMax: 30_000,
  responseBytesMax: 1024 ** 3,
};

export interface Call<T> {
  /** The beginning of an error's message. */
  readonly failed: string;
  readonly method: "GET" | "PUT" | "DELETE";
  /** The key with its prefix. It is empty for the bucket itself. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** A stream to send instead of `body`. */
  readonly upload?: Upload;
  /** The response has `chunks`. Such a call, like one with `upload`, makes no pauses: its caller repeats it. */
  readonly isDownload?: true;
  readonly signal: AbortSignal | undefined;
  /** Reads a response with a status of 2xx. @returns undefined if S3 would not send it */
  read(response: Incoming): { readonly value: T } | undefined;
  /** The result if there is no such object. */
  readonly ifMissing?: { readonly value: T };
}

export type Send = <T>(call: Call<T>) => Promise<T>;

type Outcome<T> = { readonly value: T } | { readonly failure: Failure; readonly retryAfterMs?: number };

export class Caller {
  /** The region in this address changes when the store names another one. */
  #address: Address;
  readonly #credentials: CredentialSource;
  readonly #limits: Limits;
  /** The store is Amazon S3, or has refused a stream without a checksum. */
  #wantsChecksum: boolean;

  constructor(address: Address, env: Environment, limits: Partial<Limits>) {
    this.#address = address;
    this.#wantsChecksum = address.endpoint === undefined;
    this.#limits = { ...defaultLimits, ...limits };
    this.#credentials = credentialSource(env, this.#limits);
  }

  /** @throws StoreError, or the reason of the call's signal */
  async call<T>(call: Call<T>): Promise<T> {
    try {
      return await this.#repeat(call);
    } catch (error) {
      call.signal?.throwIfAborted();
      if (!(error instanceof StoreError)) throw error;
      if (error instanceof HangError) throw new HangError(`${call.failed}: ${error.message}.`);
      throw new StoreError(error.kind, `${call.failed}: ${error.message}.`, { retryAfterMs: error.retryAfterMs });
    }
  }

  async #repeat<T>(call: Call<T>): Promise<T> {
    const { attemptsMax, retryingMsMax } = this.#limits;
    const { signal, upload } = call;
    const ofBody = upload ? {} : await contentHeaders(call.body);
    const endMs = performance.now() + (upload || call.isDownload ? 0 : retryingMsMax);
    let hasMoved = false;
    let hasRenewed = false;
    for (let attempt = 1; ; attempt++) {
      signal?.throwIfAborted();
      const credentials = await this.#credentials.current(signal);
      const hasChecksum = this.#wantsChecksum;
      const headers = upload ? streamHeaders(upload.sha256, hasChecksum) : ofBody;
      const outcome = await this.#attempt(call, headers, credentials);
      if ("value" in outcome) return outcome.value;
      const { failure, retryAfterMs = 0 } = outcome;
      if (failure.region !== undefined && !hasMoved) {
        hasMoved = true;
        this.#address = { ...this.#address, region: failure.region };
      } else if (failure.wantsChecksum && upload && !hasChecksum) {
        this.#wantsChecksum = true;
      } else if (failure.isExpired && !hasRenewed && this.#credentials.renew()) {
        hasRenewed = true;
      } else {
        const pauseMs = backoffMsOf({ attempt, retryAfterMs }, this.#limits);
        const isLast = attempt >= attemptsMax || performance.now() + pauseMs > endMs;
        if (!failure.isPassing) throw errorOf(failure, attempt, credentials);
        if (isLast) throw errorOf(failure, attempt, credentials, retryAfterMs);
        await pause(pauseMs, undefined, { signal });
      }
      // The chunks may be gone. The next call has the new region, the new credentials or the checksum.
      if (upload) throw errorOf(failure, attempt, credentials, 0);
    }
  }

  async #attempt<T>(call: Call<T>, headers: Record<string, string>, credentials: Credentials): Promise<Outcome<T>> {
    const { region } = this.#address;
    const url = requestUrl(this.#address, call.key, call.query);
    const outgoing = await sign({ method: call.method, url, headers, body: call.body }, credentials, region);
    let response: Incoming;
    try {
      response = await this.#exchange(outgoing, call);
    } catch (error) {
      return { failure: failureOfConnection(error, url) };
    }
    if (response.status < 300) return call.read(response) ?? { failure: failureOfContent(response, region) };
    if (call.ifMissing && errorCodeOf(response) === "NoSuchKey") return call.ifMissing;
    const retryAfterMs = Number(response.headers["retry-after"]) * 1000 || 0;
    return { failure: failureOfResponse(response, region), retryAfterMs };
  }

  async #exchange(outgoing: Outgoing, { upload, isDownload, signal, failed }: Call<unknown>): Promise<Incoming> {
    if (upload) return sendStream(outgoing, upload, this.#limits, signal);
    if (!isDownload) return exchange(outgoing, this.#limits, signal);
    const { chunks, ...response } = await receiveStream(outgoing, this.#limits, signal);
    async function* withStoreErrors(given: AsyncIterable<Uint8Array>) {
      try {
        yield* given;
      } catch (error) {
        signal?.throwIfAborted();
        const { kind, text, detail, isSilent } = failureOfConnection(error, outgoing.url);
        const message = `${failed}: ${text} (${detail}).`;
        throw isSilent ? new HangError(message) : new StoreError(kind, message);
      }
    }
    return chunks ? { ...response, chunks: withStoreErrors(chunks) } : response;
  }
}

const detailCharactersMax = 300;

function errorOf(
  { kind, text, detail, isPassing, isSilent }: Failure,
  attempts: number,
  credentials: Credentials,
  retryAfterMs?: number,
): StoreError {
  let said = detail;
  for (const secret of [credentials.secretAccessKey, credentials.sessionToken])
    if (secret) said = said.replaceAll(secret, "…");
  said = said.replace(/\s+/g, " ").slice(0, detailCharactersMax).replace(/\.$/, "");
  const message = `${text} (${said}${isPassing && attempts > 1 ? `; ${attempts} attempts` : ""})`;
  return isSilent ? new HangError(message) : new StoreError(kind, message, { retryAfterMs });
}
