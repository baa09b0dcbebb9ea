/**
 * Requests as web browsers and programs send them. Pages of other sites are refused, and nobody else.
 */
import { request } from "node:http";
import { afterAll, beforeAll, expect, test } from "vitest";
import { startLocalServer, type LocalServer } from "../local-server.ts";

let server: LocalServer;
beforeAll(async () => {
  server = await startLocalServer({ allowHosts: ["slct.shop.example"] });
});
afterAll(() => server.close());

const poll = "/state/poll?lease=3600";

/** @param headers with `host`, in which `PORT` is that of the server */
function statusOf(method: string, path: string, headers: Record<string, string>): Promise<number> {
  const own = JSON.parse(JSON.stringify(headers).replaceAll("PORT", String(server.port))) as typeof headers;
  return new Promise((resolve, reject) => {
    const sent = request(`${server.url}${path}`, { method, headers: own, agent: false });
    sent.on("response", (response) => resolve(response.resume().statusCode ?? 0));
    sent.on("error", reject).end();
  });
}

/** Chromium sends `Sec-Fetch` headers to localhost and over HTTPS only. */
const old = { "accept-language": "de", "accept-encoding": "gzip, deflate" };
const page = (site: string) => ({
  ...old,
  "sec-fetch-site": site,
  "sec-fetch-mode": "cors",
  "sec-fetch-dest": "empty",
});

const cases: readonly (readonly [
  who: string,
  method: string,
  path: string,
  headers: Record<string, string>,
  status: number,
])[] = [
  ["curl", "GET", poll, {}, 200],
  ["a program that knows the node by a short name", "GET", poll, { host: "slct:8081" }, 200],
  ["a container on this machine", "GET", poll, { host: "host.docker.internal:8081" }, 200],
  ["a proxy on this machine", "GET", poll, { host: "api.shop.example", "x-forwarded-for": "10.0.0.7" }, 200],
  ["fetch of Node.js", "GET", poll, { ...old, host: "slct:8081", "sec-fetch-mode": "cors" }, 200],
  [
    "a page behind HTTPS",
    "POST",
    "/channel/a/close",
    { ...page("same-origin"), host: "api.shop.example", via: "1.1 edge" },
    200,
  ],
  [
    "its own page",
    "POST",
    "/channel/b/close",
    { ...page("same-origin"), origin: "http://localhost:PORT", host: "localhost:PORT" },
    200,
  ],
  [
    "its own page in the local network",
    "POST",
    "/channel/c/close",
    { ...old, origin: "http://127.0.0.1:PORT", host: "127.0.0.1:PORT" },
    200,
  ],
  [
    "its own page in the local network",
    "GET",
    poll,
    { ...old, referer: "http://127.0.0.1:PORT/console", host: "127.0.0.1:PORT" },
    200,
  ],
  ["a typed address", "GET", "/state", { ...page("none"), "sec-fetch-dest": "document" }, 200],
  ["a link", "GET", "/state", { ...page("cross-site"), "sec-fetch-dest": "document" }, 200],
  ["an allowed name", "GET", "/state", { ...old, host: "slct.shop.example:80" }, 200],

  ["a link that takes work", "GET", poll, { ...page("cross-site"), "sec-fetch-dest": "document" }, 403],
  ["another site", "GET", "/state", page("cross-site"), 403],
  ["another port", "GET", "/state", page("same-site"), 403],
  ["another site", "POST", "/channel/d/close", { origin: "https://evil.example" }, 403],
  ["a file", "POST", "/channel/d/close", { origin: "null" }, 403],
  ["another site in the local network", "GET", poll, old, 403],
  ["another site in the local network", "GET", poll, { ...old, referer: "http://evil.example/" }, 403],
  ["a name of another site", "GET", "/state", { host: "evil.example:PORT" }, 403],
  ["a page of a name that points here", "GET", "/state", { ...old, host: "evil.example:PORT" }, 403],
  [
    "a page of a name that points here",
    "POST",
    "/channel/d/close",
    { ...old, host: "evil:PORT", origin: "http://evil:PORT" },
    403,
  ],
  [
    "the same page as if behind a proxy",
    "GET",
    "/state",
    { ...old, host: "evil.example:PORT", "x-forwarded-for": "::1" },
    403,
  ],
];

test.each(cases)("%s: %s %s", async (_, method, path, headers, status) => {
  expect(await statusOf(method, path, headers)).toBe(status);
});
