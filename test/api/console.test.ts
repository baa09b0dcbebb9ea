import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { TokenList } from "../../api/access/token-list.ts";
import { hashOf, parseTokens } from "../../api/access/tokens.ts";
import { isFromThisMachine } from "../../api/access/page-guard.ts";
import { startLocalServer } from "./local-server.ts";

const dir = mkdtempSync(join(tmpdir(), "slct-console-"));
const consoleDir = join(dir, "console");
mkdirSync(consoleDir);
for (const name of ["console/index.html", "console/main.js", "other.txt"]) writeFileSync(join(dir, name), name);
const tokens = new TokenList();
const server = await startLocalServer({ consoleDir, tokens });
afterAll(() => server.close().then(() => rmSync(dir, { recursive: true })));
const get = (path: string, headers = {}) => fetch(server.url + path, { headers });

test.each([
  ["/console", "console/index.html", "text/html"],
  ["/console/", "console/index.html", "text/html"],
  ["/console/main.js", "console/main.js", "text/javascript"],
])("%s has a strict policy, and is sent only once", async (path, text, type) => {
  const response = await get(path);
  expect([await response.text(), response.headers.get("content-type")]).toEqual([text, `${type}; charset=utf-8`]);
  expect(response.headers.get("content-security-policy")).toMatch(/default-src 'none'.*frame-ancestors 'none'/);
  expect(response.headers.get("cache-control")).toBe("no-cache");
  expect((await get(path, { "If-None-Match": response.headers.get("etag") })).status).toBe(304);
});

test.each(["missing.js", "..%2Fother.txt", "main.js%00", `${"x".repeat(300)}.js`])("%s is not found", async (name) => {
  expect((await get(`/console/${name}`)).status).toBe(404);
});

test("other machines get the console only if the API needs tokens", async () => {
  expect(isFromThisMachine({ headers: {}, socket: { remoteAddress: "10.0.0.7" } })).toBe(false);
  const proxied = { "X-Forwarded-For": "10.0.0.7" };
  expect((await get("/console", proxied)).status).toBe(403);
  tokens.use(parseTokens(`ops admin ${hashOf("secret")}`));
  expect([(await get("/console", proxied)).status, (await get("/state", proxied)).status]).toEqual([200, 401]);
});
