/**
 * What `slct login` and `slct logout` do.
 */
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { IssuerAway } from "../../../login/issuer.ts";
import { revoke, SignInNeeded } from "../../../login/login.ts";
import type { SignInOut } from "../../../protocol/http/sign-in.ts";
import { createClient, isSlctError } from "../../../sdk/client.ts";
import { Transport } from "../../../sdk/client/http/transport.ts";
import { exits, noteOf, Stopped, UsageError } from "../errors.ts";
import { invocationOf } from "../invocation.ts";
import { openBrowser } from "../local/browser.ts";
import { endpointsOf, folderOf, placeOf } from "../settings.ts";
import { contactMs, outputOf } from "../shell.ts";
import { visible } from "../output/text.ts";
import { signInByDevice } from "./device-flow.ts";
import { Logins } from "./store.ts";

export async function logIn(command: CommandUnknownOpts): Promise<void> {
  const { env, fetch, stop } = invocationOf(command);
  const { signal } = stop;
  const out = outputOf(command);
  const flags = command.optsWithGlobals();
  if (folderOf(flags, env) !== undefined)
    throw new UsageError("an embedded node needs no sign-in", "Name a cluster with --endpoints or --context.");
  const { endpoints, token } = placeOf(flags, env);
  const place = { endpoints, token: "", ...(fetch && { fetch }), retry: { timeoutMs: contactMs } };
  const { Issuer: issuer, Client: client = "", Scope: scope, ClusterID } = await signInAt(new Transport(place), signal);
  if (issuer === null) {
    const advice = "Its tokens file needs the lines oidc:issuer and oidc:client: see docs/sign-in.md.";
    throw new Stopped(exits.config, "this cluster has no sign-in", advice);
  }
  const onCode = ({ url, code }: { readonly url: string; readonly code: string }) => {
    out.warn(`To sign in, open ${url}\nand confirm the code ${visible(code)}\n`);
    openBrowser(url);
  };
  const login = await signInByDevice({ issuer, client, scope, signal, onCode }).catch(stopFor);
  const rights = await createClient({ ...place, token: login.idToken })
    .getToken({ signal })
    .catch(stopFor);
  const logins = new Logins(env);
  await logins.exclusive(() => logins.replace(endpoints, { ...login, endpoints, clusterId: ClusterID }));
  await out.done(rights, rights.Name ?? "", `Signed in as ${rights.Name}.`);
  if (login.refreshToken === undefined)
    out.warn(noteOf("the issuer has given no refresh token, so this sign-in ends with its ID token"));
  if (token !== undefined)
    out.warn(noteOf("commands still use your token, and not this sign-in", "Remove SLCT_TOKEN or the token file."));
}

async function signInAt(transport: Transport, signal: AbortSignal): Promise<SignInOut> {
  try {
    return JSON.parse((await transport.send({ method: "GET", path: "/sign-in", signal })).text) as SignInOut;
  } catch (error) {
    if (isSlctError(error, "not_found")) return { Issuer: null };
    throw error;
  }
}

/** The usual advice after a refusal is to sign in or to make a token, which does not help here. */
function stopFor(error: unknown): never {
  if (error instanceof IssuerAway) throw new Stopped(exits.unreachable, error.message);
  if (error instanceof SignInNeeded || isSlctError(error, "unauthorized", "forbidden"))
    throw new Stopped(exits.denied, error.message);
  throw error;
}

export async function logOut(command: CommandUnknownOpts): Promise<void> {
  const { env } = invocationOf(command);
  const out = outputOf(command);
  const endpoints = endpointsOf(command.optsWithGlobals(), env);
  const logins = new Logins(env);
  const removed = await logins.exclusive(() => logins.replace(endpoints));
  for (const login of removed) {
    if (await revoke(login)) continue;
    const advice = "It is deleted here. If somebody may have a copy, end your session at the issuer.";
    out.warn(noteOf(`${login.issuer} has not revoked the refresh token`, advice));
  }
  const text = removed.length > 0 ? "Signed out." : `You are not signed in at ${endpoints.join(", ")}.`;
  await out.done({ SignedOut: removed.length > 0 }, "", text);
}
