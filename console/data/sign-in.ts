/** Signs a person in at the issuer, by the code flow with PKCE. The tokens stay in this tab. */
import * as oauth from "oauth4webapi";
import { discover, isProtected, requestOptions } from "../../login/issuer.ts";
import { clientOf, failureOf, loginOf, revoke, scopeAt, type Login, type Registration } from "../../login/login.ts";
import { SignedIn } from "../../login/signed-fetch.ts";
import type { SignInOut } from "../../protocol/http/sign-in.ts";
import { SlctError } from "../../sdk/values/errors.ts";

/** What the page remembers while the browser is at the issuer. */
interface Departure extends Registration {
  readonly verifier: string;
  readonly state: string;
  readonly nonce: string;
  /** The address of the page, to which the person returns. */
  readonly address: string;
}

const redirectUri = `${location.origin}/console`;
const stored = <T>(key: string) => (JSON.parse(sessionStorage.getItem(key) ?? "null") as T | null) ?? undefined;
const store = (key: string, value: object) => sessionStorage.setItem(key, JSON.stringify(value));

/** Leaves the page. @throws Error with a message for the person */
export async function goToIssuer({ Issuer, Client: client = "", Scope }: SignInOut): Promise<void> {
  if (!isSecureContext) throw new Error("A browser can sign in only over HTTPS or at localhost.");
  const issuer = Issuer ?? "";
  const server = await discover(issuer);
  const url = URL.parse(server.authorization_endpoint ?? "");
  if (url === null || !isProtected(url.href)) throw new Error(`The issuer ${issuer} has no safe page to sign in.`);
  const verifier = oauth.generateRandomCodeVerifier();
  const checks = { state: oauth.generateRandomState(), nonce: oauth.generateRandomNonce() };
  const scope = scopeAt(server, Scope);
  // After a sign-out, the issuer must ask who is there. It gives offline access only with consent (OpenID Connect Core, 11).
  const prompts = [sessionStorage.getItem("signedOut") && "login", /\boffline_access\b/.test(scope) && "consent"];
  const parameters = {
    ...checks,
    client_id: client,
    redirect_uri: redirectUri,
    response_type: "code",
    scope,
    prompt: prompts.filter(Boolean).join(" "),
    code_challenge: await oauth.calculatePKCECodeChallenge(verifier),
    code_challenge_method: "S256",
  };
  for (const [name, value] of Object.entries(parameters)) if (value !== "") url.searchParams.set(name, value);
  store("departure", { issuer, client, verifier, ...checks, address: location.href } satisfies Departure);
  location.assign(url);
}

/**
 * Takes the response of the issuer out of the address, before any other module reads that.
 * @returns why the sign-in has failed. It is undefined after a success, and if the page has not come from the issuer
 */
function arrive(): Promise<string | undefined> {
  const response = new URLSearchParams(location.search);
  if (!response.has("state") || !(response.has("code") || response.has("error"))) return Promise.resolve(undefined);
  const departure = stored<Departure>("departure");
  sessionStorage.removeItem("departure");
  history.replaceState(null, "", departure?.address ?? redirectUri);
  if (departure?.state !== response.get("state"))
    return Promise.resolve("This sign-in has not begun in this tab. Sign in again.");
  return redeem(departure, response).then(
    () => undefined,
    (error: unknown) => failureOf(error, "The sign-in has failed").message,
  );
}

async function redeem(departure: Departure, response: URLSearchParams): Promise<undefined> {
  const { issuer, verifier, state, nonce } = departure;
  const server = await discover(issuer);
  const client = clientOf(departure);
  const code = oauth.validateAuthResponse(server, client, response, state);
  const options = requestOptions(issuer);
  const asked = oauth.authorizationCodeGrantRequest(server, client, oauth.None(), code, redirectUri, verifier, options);
  const granted = await oauth.processAuthorizationCodeResponse(server, client, await asked, { expectedNonce: nonce });
  store("login", loginOf(departure, granted));
  sessionStorage.removeItem("token");
  sessionStorage.removeItem("signedOut");
}

export const arrival = arrive();

/** Undefined unless a person has signed in. Call it after {@link arrival}. */
export function signedInPerson(): SignedIn | undefined {
  if (stored("login") === undefined) return undefined;
  return new SignedIn(SlctError, {
    read: () => stored<Login>("login"),
    // A renewal may end after a sign-out.
    write: (login) => stored("login") !== undefined && store("login", login),
    exclusive: (run) => run(),
  });
}

export async function forgetPerson(): Promise<void> {
  const login = stored<Login>("login");
  if (login === undefined) return;
  sessionStorage.removeItem("login");
  sessionStorage.setItem("signedOut", "yes");
  await revoke(login);
}
