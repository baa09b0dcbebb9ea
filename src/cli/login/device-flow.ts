/**
 * Signs a person in with a code that they confirm in any browser (RFC 8628).
 */
import { setTimeout as pause } from "node:timers/promises";
import * as oauth from "oauth4webapi";
import { discover, isProtected, IssuerAway, requestOptions } from "../../../login/issuer.ts";
import { clientOf, failureOf, loginOf, scopeAt, SignInNeeded } from "../../../login/login.ts";
import type { Login, Registration } from "../../../login/login.ts";

export interface DeviceFlow extends Registration {
  readonly scope: string | undefined;
  readonly signal: AbortSignal;
  readonly onCode: (page: { readonly url: string; readonly code: string }) => void;
}

/** The RFC gives both the default interval and its growth after `slow_down`. */
const intervalSeconds = { usual: 5, growth: 5, min: 1 } as const;
const waitSecondsMax = 1800;

/** @throws SignInNeeded, IssuerAway */
export async function signInByDevice(flow: DeviceFlow): Promise<Login> {
  const { issuer, signal } = flow;
  const server = await discover(issuer);
  if (server.device_authorization_endpoint === undefined)
    throw new SignInNeeded(`The issuer ${issuer} does not offer the device flow. Switch it on there.`);
  const client = clientOf(flow);
  const scope = scopeAt(server, flow.scope);
  const device = await oauth
    .deviceAuthorizationRequest(server, client, oauth.None(), { scope }, requestOptions(issuer))
    .then((response) => oauth.processDeviceAuthorizationResponse(server, client, response))
    .catch((error: unknown) => {
      throw failureOf(error, "The sign-in cannot begin");
    });
  const url = device.verification_uri_complete ?? device.verification_uri;
  if (!isProtected(url)) throw new IssuerAway(issuer, "its page for the code is neither HTTPS nor on loopback");
  flow.onCode({ url: new URL(url).href, code: device.user_code });
  const endMs = Date.now() + Math.min(device.expires_in, waitSecondsMax) * 1000;
  let seconds = Math.max(device.interval ?? intervalSeconds.usual, intervalSeconds.min);
  let outage: IssuerAway | undefined;
  while (Date.now() < endMs) {
    await pause(Math.min(seconds * 1000, endMs - Date.now()), undefined, { signal });
    try {
      const asked = oauth.deviceCodeGrantRequest(
        server,
        client,
        oauth.None(),
        device.device_code,
        requestOptions(issuer),
      );
      return loginOf(flow, await oauth.processDeviceCodeResponse(server, client, await asked));
    } catch (error) {
      const code = error instanceof oauth.ResponseBodyError ? error.error : undefined;
      outage = error instanceof IssuerAway ? error : undefined;
      if (code === "expired_token") break;
      if (code === "slow_down") seconds += intervalSeconds.growth;
      else if (code !== "authorization_pending" && !outage) throw failureOf(error, "The sign-in has failed");
    }
  }
  throw outage ?? new SignInNeeded("The code has expired before anybody confirmed it.");
}
