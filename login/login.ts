/**
 * The tokens that an issuer has given to one person: how they are made from a grant, renewed and revoked.
 *
 * Nodes get only the ID token, whose format and audience are the same at every issuer. The refresh token goes only to
 * the issuer.
 */
import * as oauth from "oauth4webapi";
import { discover, IssuerAway, quoted, requestOptions } from "./issuer.ts";

export interface Registration {
  readonly issuer: string;
  /** The ID of a public client. */
  readonly client: string;
}

export interface Login extends Registration {
  readonly subject: string;
  readonly idToken: string;
  /** Absent if the issuer allows no renewal. */
  readonly refreshToken?: string;
  /** Both times are by the clock of this machine, which may differ from that of the issuer. */
  readonly renewAtMs: number;
  readonly endMs: number;
}

/** Only a new sign-in helps. The message has no token. */
export class SignInNeeded extends Error {
  override readonly name = "SignInNeeded";
}

/** A token is renewed this long before its end, or after half of its life if that is later. */
const marginMs = 60_000;
const usualScopes = ["email", "groups", "offline_access"];

/** Some issuers refuse a scope that they do not know, so the default has only those that the issuer lists. */
export function scopeAt({ scopes_supported: known = usualScopes }: oauth.AuthorizationServer, given?: string): string {
  return given ?? ["openid", ...usualScopes.filter((scope) => known.includes(scope))].join(" ");
}

/** The nodes judge the times of a token, so a wrong clock of this machine does not prevent a sign-in. */
export function clientOf({ client }: Registration): oauth.Client {
  return { client_id: client, [oauth.clockTolerance]: 86_400 };
}

/** @throws SignInNeeded */
export function loginOf({ issuer, client }: Registration, granted: oauth.TokenEndpointResponse): Login {
  const { id_token: idToken, refresh_token: refreshToken } = granted;
  const claims = oauth.getValidatedIdTokenClaims(granted);
  if (idToken === undefined || claims === undefined) throw new SignInNeeded("The issuer has given no ID token.");
  const lifeMs = (claims.exp - claims.iat) * 1000;
  const endMs = Date.now() + lifeMs;
  const renewAtMs = endMs - Math.min(marginMs, lifeMs / 2);
  return { issuer, client, subject: claims.sub, idToken, ...(refreshToken && { refreshToken }), renewAtMs, endMs };
}

/** @throws SignInNeeded, IssuerAway */
export async function renew(login: Login): Promise<Login> {
  const { issuer, refreshToken, subject } = login;
  if (refreshToken === undefined)
    throw new SignInNeeded("Your sign-in has ended, and the issuer has given no refresh token to renew it.");
  const server = await discover(issuer);
  const client = clientOf(login);
  const granted = await oauth
    .refreshTokenGrantRequest(server, client, oauth.None(), refreshToken, requestOptions(issuer))
    .then((response) => oauth.processRefreshTokenResponse(server, client, response))
    .catch((error: unknown) => {
      throw failureOf(error, "Your sign-in has ended");
    });
  const next = loginOf(login, granted);
  if (next.subject !== subject) throw new SignInNeeded("The issuer has renewed your sign-in for another person.");
  return { refreshToken, ...next };
}

/**
 * Asks the issuer to end the renewals (RFC 7009).
 * @returns false if the refresh token may still be valid
 */
export async function revoke(login: Login): Promise<boolean> {
  const { issuer, refreshToken } = login;
  if (refreshToken === undefined) return true;
  try {
    const server = await discover(issuer);
    const asked = oauth.revocationRequest(server, clientOf(login), oauth.None(), refreshToken, requestOptions(issuer));
    await oauth.processRevocationResponse(await asked);
    return true;
  } catch {
    return false;
  }
}

/** The errors of the library keep whole responses as their cause, tokens included. The result has only their words. */
export function failureOf(error: unknown, what: string): SignInNeeded | IssuerAway {
  if (error instanceof IssuerAway || error instanceof SignInNeeded) return error;
  if (!(error instanceof oauth.ResponseBodyError || error instanceof oauth.AuthorizationResponseError))
    return new SignInNeeded(`${what}: the response of the issuer is not valid (${(error as Error).message}).`);
  const words = [error.error, error.error_description].filter(Boolean).join(": ");
  return new SignInNeeded(`${what}: the issuer says ${quoted(words)}.`);
}
