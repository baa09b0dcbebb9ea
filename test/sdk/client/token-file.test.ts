/** A client with `tokenFile`, against a node with tokens. */
import { mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { createClient, type ClientOptions } from "../../../sdk/client.ts";
import { TokenFixture } from "../../api/token-fixture.ts";
import { invoke } from "../../cli/invoke.ts";

const api = new TokenFixture();
const dir = mkdtempSync(join(tmpdir(), "slct-token-"));
const tokenFile = join(dir, "token");
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(tokenFile, { force: true });
});
afterAll(() => rmSync(dir, { recursive: true }));

const open = (options: Partial<ClientOptions> = { tokenFile }) =>
  createClient({ endpoints: api.server.url, ...options });
const nameOf = async (client = open()) => (await client.getToken({ retry: false })).Name;

test.each(["old", "old\n", "old\r\n", "\uFEFFold\r\n", "\n old \n\n", "old\nshop write * 1f2e\n"])(
  "the file %j has the token",
  async (text) => {
    api.use({ old: "write *" });
    writeFileSync(tokenFile, text);
    expect(await nameOf()).toBe("old");
  },
);

test.each([
  [undefined, "cannot be read: ENOENT"],
  [" \n", "is empty"],
  [Buffer.from("\uFEFFold", "utf16le"), "is not UTF-8"],
  ["shop write * 1f2e", "has a space"],
])("the file %j is refused at the start, and named later", async (content, cause) => {
  api.use({ old: "write *" });
  writeFileSync(tokenFile, "old");
  const client = open();
  if (content === undefined) rmSync(tokenFile);
  else writeFileSync(tokenFile, content);
  expect(open).toThrow(`The token file ${tokenFile} ${cause}`);
  const { code, err } = await invoke(["run", "ls"], { env: { SLCT_TOKEN_FILE: tokenFile } });
  expect([code, err]).toEqual([64, expect.stringContaining(cause)]);
  expect(await nameOf(client)).toBe("old");
  api.use({ next: "write *" });
  await expect(client.getToken()).rejects.toThrow(`an earlier one, because ${tokenFile} ${cause}`);
});

test("a call without retries follows a symbolic link that has just been replaced", async () => {
  const link = (token: string) => {
    writeFileSync(join(dir, token), token);
    symlinkSync(token, `${tokenFile}.new`);
    renameSync(`${tokenFile}.new`, tokenFile);
    api.use({ [token]: "write *" });
  };
  link("old");
  const client = open();
  expect(await nameOf(client)).toBe("old");
  link("next");
  expect(await nameOf(client)).toBe("next");
});

test("a wait and the events outlast a rotation, even if the node gets the new token last", async () => {
  api.use({ old: "write *" });
  writeFileSync(tokenFile, "old");
  const client = open({ tokenFile, retry: { onRetry: () => api.use({ next: "write *" }) } });
  await client.putState("before", {});
  const received = client.recv("jobs", { wait: "20s" });
  const events = client.events({ prefix: "after", after: client.index })[Symbol.asyncIterator]();
  const event = events.next();
  await expect.poll(async () => (await client.getChannel("jobs"))?.Receivers).toBe(1);
  writeFileSync(tokenFile, "next");
  api.use({ other: "write *" });
  await client.putState("after", {});
  await client.send("jobs", 7, { wait: "20s" });
  expect(await received).toMatchObject({ value: 7 });
  expect((await event).value).toMatchObject({ ID: "after" });
  await events.return(undefined);
});

test("an option counts more than a variable, and the file more than SLCT_TOKEN", async () => {
  api.use({ old: "write *", variable: "write *", option: "write *" });
  writeFileSync(tokenFile, "old");
  vi.stubEnv("SLCT_TOKEN", "variable").stubEnv("SLCT_TOKEN_FILE", tokenFile);
  expect([await nameOf(open({})), await nameOf(open({ token: "option" }))]).toEqual(["old", "option"]);
  expect(() => open({ token: "option", tokenFile })).toThrow("not both");
});

test("a runtime without files gets a clear error", () => {
  const spy = vi.spyOn(process, "getBuiltinModule").mockReturnValue(undefined);
  expect(open).toThrow("this runtime has no files");
  spy.mockRestore();
});
