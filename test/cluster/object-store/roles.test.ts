/**
 * Roles and profiles, with the real provider of AWS. Its only sources are a server and a file of the test.
 */
import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeEach, expect, test, vi } from "vitest";
import { parseAddress } from "../../../cluster/object-store/s3/address.ts";
import { openBucket } from "../../../cluster/object-store/s3/bucket.ts";
import type { Limits } from "../../../cluster/object-store/s3/caller.ts";
import { waitFor } from "../../e2e/harness.ts";
import { bytesOf } from "./contract.ts";
import { respond, refusal, serve, stored, type Script } from "./scripted.ts";

const dir = mkdtempSync(join(tmpdir(), "slct-roles-"));
afterAll(() => rmSync(dir, { recursive: true }));

beforeEach(() => {
  for (const name of Object.keys(process.env)) if (name.startsWith("AWS_")) vi.stubEnv(name, undefined);
  vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
  vi.stubEnv("AWS_CONFIG_FILE", join(dir, "none"));
  vi.stubEnv("AWS_SHARED_CREDENTIALS_FILE", join(dir, "none"));
});
afterAll(() => vi.unstubAllEnvs());

function role(key: string, lifeMs = 3_600_000): Script {
  const Expiration = new Date(Date.now() + lifeMs).toISOString();
  return respond(
    200,
    JSON.stringify({ AccessKeyId: key, SecretAccessKey: "secret", Token: `${key}-token`, Expiration }),
  );
}

async function serveRole(...scripts: readonly Script[]) {
  const { endpoint, requests } = await serve(...scripts);
  vi.stubEnv("AWS_CONTAINER_CREDENTIALS_FULL_URI", endpoint);
  return requests;
}

async function serveBucket(scripts: readonly Script[] = [stored], limits: Partial<Limits> = {}) {
  const { endpoint, requests } = await serve(...scripts);
  const store = openBucket(parseAddress(`s3://acme?endpoint=${endpoint}`, process.env), process.env, limits);
  return { put: () => store.put("k", bytesOf("v")), signers: () => requests.map(signerOf) };
}

function signerOf({ headers }: IncomingMessage): string {
  return [/Credential=(\w+)/.exec(headers.authorization ?? "")?.[1], headers["x-amz-security-token"]].join(" ").trim();
}

test("the credentials of a role are fetched once", async () => {
  const asked = await serveRole(role("A"));
  const { put, signers } = await serveBucket();
  await Promise.all([put(), put()]);
  await put();
  expect(signers()).toEqual(["A A-token", "A A-token", "A A-token"]);
  expect(asked).toHaveLength(1);
});

test("they are renewed before they expire", async () => {
  await serveRole(role("A", 50_000), role("B"));
  const { put, signers } = await serveBucket();
  await waitFor("new credentials", () => put().then(() => signers().includes("B B-token")), 20_000);
  expect(signers()[0]).toBe("A A-token");
});

test("they are renewed if the store calls them expired", async () => {
  await serveRole(role("A"), role("B"));
  const { put, signers } = await serveBucket([refusal(400, "ExpiredToken"), stored]);
  await put();
  expect(signers()).toEqual(["A A-token", "B B-token"]);
});

test("keys in variables come before a role", async () => {
  const asked = await serveRole(role("A"));
  vi.stubEnv("AWS_ACCESS_KEY_ID", "KEY");
  vi.stubEnv("AWS_SECRET_ACCESS_KEY", "secret");
  const { put, signers } = await serveBucket();
  await put();
  expect([signers(), asked]).toEqual([["KEY"], []]);
});

test("a profile is read", async () => {
  writeFileSync(join(dir, "credentials"), "[backup]\naws_access_key_id = PROFILE\naws_secret_access_key = secret\n");
  vi.stubEnv("AWS_SHARED_CREDENTIALS_FILE", join(dir, "credentials"));
  vi.stubEnv("AWS_PROFILE", "backup");
  const { put, signers } = await serveBucket();
  await put();
  expect(signers()).toEqual(["PROFILE"]);
});

test("without any source, the message names the variables, and a later call looks again", async () => {
  const { put, signers } = await serveBucket();
  await expect(put()).rejects.toMatchObject({
    kind: "credentials",
    message: expect.stringContaining("Set AWS_ACCESS_KEY_ID") as string,
  });
  await serveRole(role("A"));
  await put();
  expect(signers()).toEqual(["A A-token"]);
});

test("a source that hangs cannot hang a call", async () => {
  let responseLate = () => {};
  const asked = await serveRole((response, request) => (responseLate = () => role("A")(response, request)));
  const { put } = await serveBucket([stored], { credentialsMsMax: 20 });
  await expect(put()).rejects.toThrow("no role or profile gave credentials within 0.02 s");
  // The provider must end before the variables of the test are gone.
  await waitFor("the request of the provider", () => asked[0]?.readableEnded);
  responseLate();
});

test("without the package of AWS, the message says what to install", async () => {
  const root = join(import.meta.dirname, "../../..");
  for (const path of ["dist/cluster", "node_modules/aws4fetch"])
    cpSync(join(root, path), join(dir, path), { recursive: true });
  writeFileSync(join(dir, "package.json"), '{"type":"module"}');
  const { endpoint } = await serve(stored);
  const program = `import { openObjectStore } from "./dist/cluster/object-store/open.js";
    await openObjectStore("s3://acme?endpoint=${endpoint}", {}).get("k").catch((error) => console.log(error.message));`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], { cwd: dir });
  expect(stdout).toContain("For a role or a profile, install @aws-sdk/credential-provider-node next to slct.");
});
