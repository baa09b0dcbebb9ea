/**
 * A real OpenID Connect issuer on loopback (`oidc-provider`), until the end of the test. It asks for no password.
 */
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { SignJWT, type JWK } from "jose";
import Provider, { type Adapter, type AdapterPayload, type Configuration } from "oidc-provider";
import { onTestFinished } from "vitest";

const groupsOf: Readonly<Record<string, readonly string[]>> = {
  ada: ["finance", "staff"],
  bob: ["finance"],
  eve: ["guests"],
};

export function newKey(): JWK {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return { ...privateKey.export({ format: "jwk" }), kid: randomUUID(), alg: "ES256" };
}

export class TestIssuer {
  url = "";
  /** The life of new ID tokens. */
  lifeSeconds = 600;
  /** While it is set, the issuer breaks each connection. */
  isDown = false;
  /** The path of each request, and the type of each grant that has succeeded or was revoked. */
  readonly seen: string[] = [];
  #keys = [newKey()];
  #redirectUri = "http://127.0.0.1/console";
  #provider!: Provider;
  readonly #server = createServer((req, res) => void this.#serve(req, res));

  /** @param host with `localhost`, a browser takes the issuer for another site than the nodes */
  static async start(host = "127.0.0.1"): Promise<TestIssuer> {
    const issuer = new TestIssuer();
    const server = issuer.#server.listen(0, "127.0.0.1");
    await once(server, "listening");
    issuer.url = `http://${host}:${(server.address() as AddressInfo).port}`;
    issuer.#configure();
    onTestFinished(() => server.close().closeAllConnections());
    return issuer;
  }

  /** The lines of a tokens file. */
  get lines(): string {
    return `oidc:issuer ${this.url}\noidc:client slct\n`;
  }

  count(what: string): number {
    return this.seen.filter((one) => one === what).length;
  }

  allowConsole(node: string): void {
    this.#redirectUri = `${node}/console`;
    this.#configure();
  }

  /** Signs with a new key from now on. Sessions and refresh tokens stay. */
  rotate({ keepsOld }: { readonly keepsOld: boolean }): void {
    this.#keys = [newKey(), ...(keepsOld ? this.#keys : [])];
    this.#configure();
  }

  /** An ID token of ada without a flow, with other claims or another key if given. */
  idToken(claims: Readonly<Record<string, unknown>> = {}, key = this.#keys[0] as JWK): Promise<string> {
    const iat = Math.floor(Date.now() / 1000);
    const usual = { iss: this.url, aud: "slct", iat, exp: iat + this.lifeSeconds, jti: randomUUID() };
    const payload = { ...usual, ...claimsOf("ada"), ...claims };
    return new SignJWT(payload).setProtectedHeader({ alg: "ES256", kid: key.kid ?? "" }).sign(key);
  }

  /** Does what a person does in a browser with the address that `slct login` prints. */
  async confirm(address: string, person: string, decision: "confirm" | "abort" = "confirm"): Promise<void> {
    const cookies = new Map<string, string>();
    const open = async (url: string, form?: Record<string, string>): Promise<{ url: string; page: string }> => {
      const headers = { cookie: [...cookies.values()].join("; ") };
      const post = form && { method: "POST", body: new URLSearchParams(form) };
      const response = await fetch(url, { headers, redirect: "manual", ...post });
      for (const cookie of response.headers.getSetCookie())
        cookies.set(cookie.split("=")[0] ?? "", cookie.split(";")[0] ?? "");
      const page = await response.text();
      const next = response.headers.get("location");
      return next === null ? { url, page } : open(new URL(next, url).href);
    };
    const xsrf = /name="xsrf" value="(\w+)"/.exec((await open(address)).page)?.[1] ?? "";
    const code = new URL(address).searchParams.get("user_code") ?? "";
    const { url } = await open(`${this.url}/device`, { xsrf, user_code: code, [decision]: "yes" });
    if (decision === "confirm") await open(url, { person });
  }

  #configure(): void {
    const configuration: Configuration = {
      clients: [
        {
          client_id: "slct",
          token_endpoint_auth_method: "none",
          id_token_signed_response_alg: "ES256",
          redirect_uris: [this.#redirectUri],
          grant_types: ["authorization_code", "refresh_token", "urn:ietf:params:oauth:grant-type:device_code"],
        },
      ],
      adapter: (model) => this.#adapterOf(model),
      jwks: { keys: this.#keys },
      cookies: { keys: ["test"] },
      claims: { email: ["email", "email_verified"], groups: ["groups"] },
      conformIdTokenClaims: false,
      clientBasedCORS: () => true,
      findAccount: (_, accountId) => ({ accountId, claims: () => claimsOf(accountId) }),
      features: { devInteractions: { enabled: false }, deviceFlow: { enabled: true }, revocation: { enabled: true } },
      ttl: {
        ...Object.fromEntries(lasting.map((name) => [name, 600])),
        IdToken: () => this.lifeSeconds,
      },
    };
    this.#provider = new Provider(this.url, configuration);
    this.#provider.on("grant.success", ({ oidc }) => this.seen.push(String(oidc.params?.["grant_type"])));
    this.#provider.on("grant.revoked", () => this.seen.push("revoked"));
    // The library leaves the interval to the default of the RFC, which is 5 s.
    this.#provider.use(async (context, next) => {
      await next();
      if (context.path === "/device/auth") Object.assign(context.body as object, { interval: 1 });
    });
  }

  readonly #records = new Map<string, AdapterPayload>();

  /** Forgets all sessions and grants, as if an administrator had ended them. */
  endSessions(): void {
    this.#records.clear();
  }

  /** The records outlive a change of the configuration. */
  #adapterOf(model: string): Adapter {
    const records = this.#records;
    const own = () => [...records].filter(([key]) => key.startsWith(`${model} `));
    const findBy = (field: string) => (value: string) =>
      Promise.resolve(own().find(([, record]) => record[field] === value)?.[1]);
    const done = (result: unknown) => Promise.resolve(void result);
    return {
      upsert: (id, payload) => done(records.set(`${model} ${id}`, payload)),
      find: (id) => Promise.resolve(records.get(`${model} ${id}`)),
      findByUid: findBy("uid"),
      findByUserCode: findBy("userCode"),
      consume: (id) => done(Object.assign(records.get(`${model} ${id}`) ?? {}, { consumed: Date.now() / 1000 })),
      destroy: (id) => done(records.delete(`${model} ${id}`)),
      revokeByGrantId: (id) => done(own().map(([key, { grantId }]) => grantId === id && records.delete(key))),
    };
  }

  async #serve(req: IncomingMessage, res: ServerResponse): Promise<void> {
    const [path = ""] = (req.url ?? "").split("?");
    this.seen.push(path);
    if (this.isDown) return void res.destroy();
    if (!path.startsWith("/interaction/")) return this.#provider.callback()(req, res);
    if (req.method === "GET") return void res.setHeader("content-type", "text/html").end(signInPage);
    const accountId = new URLSearchParams(await text(req)).get("person") ?? "";
    const grant = new this.#provider.Grant({ accountId, clientId: "slct" });
    grant.addOIDCScope("openid email groups offline_access");
    await this.#provider.interactionFinished(req, res, {
      login: { accountId },
      consent: { grantId: await grant.save() },
    });
  }
}

const lasting = ["AccessToken", "DeviceCode", "Grant", "Interaction", "RefreshToken", "Session"];
const signInPage = `<form method="post"><label>Person <input name="person"></label><button>Enter</button></form>`;

function claimsOf(sub: string) {
  return { sub, email: `${sub}@shop.example`, email_verified: sub in groupsOf, groups: groupsOf[sub] ?? ["finance"] };
}
