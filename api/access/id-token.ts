/**
 * Verifies an ID token (OpenID Connect Core 1.0, 3.1.3.7), and reads the name and the groups of its person.
 */
import { calculateJwkThumbprint, decodeJwt, errors, jwtVerify, type JWTPayload } from "jose";
import { quoted } from "../../login/issuer.ts";
import { unauthorized } from "../problem.ts";
import type { IssuerKeys, KeySet } from "./issuer-keys.ts";
import type { SignInSettings } from "./sign-in.ts";

export interface Person {
  /** It has an `@` or begins with `sub:`, which the name of a token cannot. */
  readonly name: string;
  readonly groups: readonly string[];
  /** When the ID token expires, in unix ms. */
  readonly endMs: number;
  /** The thumbprint of the key that has signed it. */
  readonly key: string;
}

/** The clock of the issuer may be this far ahead. The end of a token has no tolerance. */
const aheadSecondsMax = 60;
/** Without a colon, an address differs from each name of the other kind. */
const emailPattern = /^(?=.{3,254}$)[^\s\p{C}:@]+@[^\s\p{C}:@]+$/u;
const subjectPattern = /^[!-~]{1,255}$/;

export const expired = () => unauthorized("Your sign-in has expired.");

export function isJwt(text: string): boolean {
  return /^eyJ[\w-]+\.[\w-]+\.[\w-]*$/.test(text);
}

/**
 * @throws HttpRefusal 401
 * @throws SlctError `no_issuer`, `overloaded`
 */
export async function personOf(text: string, settings: SignInSettings, keys: IssuerKeys): Promise<Person> {
  // These checks come first, so that a token which is of no use in any case causes no fetch.
  const claims = claimsOf(text);
  checkAddressee(claims, settings);
  if (typeof claims.exp !== "number") throw unauthorized("This ID token has no end (exp).");
  const endMs = claims.exp * 1000;
  if (endMs <= Date.now()) throw expired();
  const key = (keys.current && (await signerOf(text, keys.current))) ?? (await signerOf(text, await keys.fresh()));
  if (key === undefined) throw unauthorized(`No key of the issuer ${settings.issuer} has signed this ID token.`);
  const groups = [claims[settings.groups]].flat().filter((group) => typeof group === "string");
  return { name: nameOf(claims, settings), groups, endMs, key };
}

function claimsOf(text: string): JWTPayload {
  try {
    return decodeJwt(text);
  } catch {
    throw unauthorized("This token is not known here.");
  }
}

function checkAddressee({ iss, aud, azp }: JWTPayload, { issuer, client }: SignInSettings): void {
  if (typeof iss !== "string" || URL.parse(iss)?.href !== new URL(issuer).href)
    throw unauthorized(`This ID token is from another issuer than ${issuer}.`);
  const audiences = [aud].flat();
  // Another client may list this one as a further audience. The claim `azp` then names the client that got the token.
  const holder = azp ?? (audiences.length === 1 ? audiences[0] : undefined);
  if (!audiences.includes(client) || holder !== client)
    throw unauthorized(`This token has the wrong audience: it is no ID token for the client ${quoted(client)}.`);
}

/** The thumbprint of the key that has signed the token. Undefined if the set has no such key. */
async function signerOf(text: string, { find, issuer }: KeySet): Promise<string | undefined> {
  try {
    const { key } = await jwtVerify(text, find, { issuer, clockTolerance: aheadSecondsMax });
    return await calculateJwkThumbprint(key);
  } catch (error) {
    if (error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWSSignatureVerificationFailed)
      return undefined;
    if (error instanceof errors.JWTClaimValidationFailed && error.claim === "nbf")
      throw unauthorized("This ID token is not valid yet. Compare the clocks of the issuer and of this node.");
    if (error instanceof errors.JWKSMultipleMatchingKeys)
      throw unauthorized("This ID token does not name its key (kid), and the issuer has several.");
    throw unauthorized("This ID token is not valid. It must be signed with a public key of the issuer.");
  }
}

function nameOf({ sub, email, email_verified: isVerified }: JWTPayload, { name }: SignInSettings): string {
  if (typeof sub !== "string" || !subjectPattern.test(sub)) throw unauthorized("This ID token has no valid sub.");
  if (name === "sub") return `sub:${sub}`;
  const advice = "The issuer must put email and email_verified into it, or the tokens file must have oidc:name sub.";
  if (typeof email !== "string" || !emailPattern.test(email))
    throw unauthorized(`Your ID token has no valid e-mail address to name you. ${advice}`);
  if (isVerified === undefined)
    throw unauthorized(`Your ID token does not say that your address is verified. ${advice}`);
  // Some issuers write this claim as a string.
  if (isVerified !== true && isVerified !== "true")
    throw unauthorized("The issuer has not verified your e-mail address. Verify it there, and sign in again.");
  // Some issuers repeat the address as it was typed, and one person must not count as two approvers.
  // Beyond ASCII, two different letters can have the same lower case.
  return email.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
}
