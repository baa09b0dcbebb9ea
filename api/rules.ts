/**
 * Limits of requests, and the check of callback addresses.
 */

export interface ApiLimits {
  /** A larger body is refused. */
  readonly bodyBytesMax: number;
  /** A larger body is accepted with a warning. */
  readonly bodyBytesSoft: number;
  readonly idBytesMax: number;
  readonly jsonDepthMax: number;
  /** Values in one body, objects and arrays included. */
  readonly jsonValuesMax: number;
  /** Selects of one state. */
  readonly selectsMax: number;
  /** Cases of one select. */
  readonly casesMax: number;
  readonly headersMax: number;
  readonly headerBytesMax: number;
  /** A request must have arrived within this time. */
  readonly receiveTimeoutMs: number;
  /** The longest `wait`. Longer ones are cut, because proxies give up after 50 or 60 s. */
  readonly waitMaxMs: number;
  /** An idle connection is closed after this time. It must be longer than clients and proxies keep theirs. */
  readonly keepAliveMs: number;
}

export const defaultLimits: ApiLimits = {
  bodyBytesMax: 4 * 1024 * 1024,
  bodyBytesSoft: 1024 * 1024,
  idBytesMax: 512,
  jsonDepthMax: 64,
  jsonValuesMax: 50_000,
  selectsMax: 1024,
  casesMax: 1024,
  headersMax: 100,
  headerBytesMax: 16 * 1024,
  receiveTimeoutMs: 15_000,
  waitMaxMs: 45_000,
  keepAliveMs: 120_000,
};

/** What is needed to check a body. */
export interface Rules {
  readonly limits: ApiLimits;
  /** @throws SlctError `callback_blocked` if the address may not be called */
  readonly checkCallback: (uri: string) => void;
}
