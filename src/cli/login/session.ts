/**
 * Uses a stored sign-in for the requests of a command.
 */
import { SignedIn, type Fetch } from "../../../login/signed-fetch.ts";
import type { SignInOut } from "../../../protocol/http/sign-in.ts";
import { SlctError } from "../../../sdk/values/errors.ts";
import type { Logins, SavedLogin } from "./store.ts";

export interface Session {
  readonly fetch: Fetch;
  /** The ID token for another program that calls these endpoints. It is not renewed. Empty if it is not for them. */
  readonly tokenFor: (endpoints: readonly string[]) => Promise<string>;
}

export function sessionOf(logins: Logins, saved: SavedLogin, send: Fetch = fetch): Session {
  const { endpoints, clusterId } = saved;
  const signedIn = new SignedIn(SlctError, {
    read: () => {
      const now = logins.find(endpoints);
      return now?.clusterId === clusterId && now?.subject === saved.subject && now.issuer === saved.issuer
        ? now
        : undefined;
    },
    write: (login) => void logins.replace(endpoints, { ...login, endpoints, clusterId }),
    exclusive: (run) => logins.exclusive(run),
  });
  /** An address such as that of a tunnel can lead to another cluster later, so a broken connection ends this trust. */
  const trusted = new Set<string>();

  async function isSameCluster(endpoint: string, init: RequestInit = {}): Promise<boolean> {
    if (trusted.has(endpoint)) return true;
    const response = await send(`${endpoint}/sign-in`, init);
    const text = await response.text();
    if (response.status >= 500 || response.status === 429) throw new Error(`HTTP ${response.status}`);
    const { Issuer, Client, ClusterID } = (response.ok ? JSON.parse(text) : {}) as Partial<SignInOut>;
    if (Issuer === saved.issuer && Client === saved.client && ClusterID === clusterId) trusted.add(endpoint);
    return trusted.has(endpoint);
  }

  const signed = signedIn.signing(send);
  return {
    async fetch(url, init) {
      const endpoint = endpoints.find((one) => url.startsWith(`${one}/`)) ?? "";
      const headers = new Headers(init.headers);
      headers.delete("authorization");
      // A probe needs no token, and must not wait for the issuer.
      const isProbe = url === `${endpoint}/healthz` || url === `${endpoint}/readyz`;
      try {
        const isOwn = endpoint !== "" && !isProbe && (await isSameCluster(endpoint, { signal: init.signal ?? null }));
        return await (isOwn ? signed : send)(url, { ...init, headers });
      } catch (error) {
        trusted.delete(endpoint);
        throw error;
      }
    },
    async tokenFor(used) {
      const verdicts = await Promise.allSettled(used.map((one) => isSameCluster(one)));
      return verdicts.some((one) => one.status === "fulfilled" && !one.value) ? "" : signedIn.token();
    },
  };
}
