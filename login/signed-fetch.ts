/**
 * Sends the requests of a client with the ID token of a person, and renews that token when it is due or refused.
 */
import { IssuerAway } from "./issuer.ts";
import { renew, SignInNeeded, type Login } from "./login.ts";

export interface LoginStore {
  /** Undefined after a sign-out. */
  read(): Login | undefined;
  write(login: Login): void;
  /** Runs while no other user of the store does. An issuer may end a sign-in if a refresh token is used twice. */
  exclusive<T>(run: () => Promise<T>): Promise<T>;
}

export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** The error that the client understands, such as `SlctError` of the SDK. */
type ErrorClass = new (code: "no_issuer" | "unauthorized", message: string, more: { status: number }) => Error;

/** After a failed renewal, the issuer is not asked again for this long. */
const retryMs = 2000;
/** A node that has held a request for this long had accepted its token, which has expired since. */
const heldMsMin = 500;

export class SignedIn {
  readonly #ClientError: ErrorClass;
  readonly #store: LoginStore;
  #renewing: Promise<Login> | undefined;
  #failed: { readonly idToken: string; readonly error: unknown; readonly untilMs: number } | undefined;

  constructor(ClientError: ErrorClass, store: LoginStore) {
    this.#ClientError = ClientError;
    this.#store = store;
  }

  /**
   * A token that is still valid stays in use if its renewal fails.
   * @throws SlctError `unauthorized`, `no_issuer`
   */
  async token(): Promise<string> {
    const login = this.#store.read();
    if (login === undefined) throw this.#errorOf(new SignInNeeded("You have signed out."));
    if (Date.now() < login.renewAtMs) return login.idToken;
    try {
      return await this.#replace(login.idToken);
    } catch (error) {
      if (Date.now() < login.endMs) return login.idToken;
      throw error;
    }
  }

  /** A request that gets 401 is repeated with a new token and the same `Request-Id`, for the rest of its wait. */
  signing(send: Fetch): Fetch {
    return async (url, init) => {
      let token = await this.token();
      for (let isFirst = true; ; isFirst = false) {
        const headers = new Headers(init.headers);
        headers.set("authorization", `Bearer ${token}`);
        const sentMs = Date.now();
        const response = await send(url, { ...init, headers });
        if (response.status !== 401 || (!isFirst && Date.now() - sentMs < heldMsMin)) return response;
        await response.body?.cancel();
        token = await this.#replace(token);
        url = withShorterWait(url, Date.now() - sentMs);
      }
    };
  }

  /** All requests share one renewal. */
  async #replace(idToken: string): Promise<string> {
    try {
      if (this.#failed?.idToken === idToken && Date.now() < this.#failed.untilMs) throw this.#failed.error;
      this.#renewing ??= this.#store.exclusive(() => this.#renew(idToken)).finally(() => (this.#renewing = undefined));
      return (await this.#renewing).idToken;
    } catch (error) {
      throw this.#errorOf(error);
    }
  }

  async #renew(idToken: string): Promise<Login> {
    const login = this.#store.read();
    if (login === undefined) throw new SignInNeeded("You have signed out.");
    if (login.idToken !== idToken) return login;
    try {
      const next = await renew(login);
      this.#store.write(next);
      return next;
    } catch (error) {
      this.#failed = { idToken, error, untilMs: Date.now() + retryMs };
      throw error;
    }
  }

  /** A client repeats a call after 503, so a long wait outlives a short outage of the issuer. */
  #errorOf(error: unknown): unknown {
    if (error instanceof IssuerAway) return new this.#ClientError("no_issuer", error.message, { status: 503 });
    if (error instanceof SignInNeeded) return new this.#ClientError("unauthorized", error.message, { status: 401 });
    return error;
  }
}

function withShorterWait(url: string, waitedMs: number): string {
  return url.replace(/(?<=[?&]wait=)[\d.]+/, (seconds) =>
    Number(seconds) === 0 ? seconds : String(Math.max(1, Math.round(Number(seconds) * 1000 - waitedMs)) / 1000),
  );
}
