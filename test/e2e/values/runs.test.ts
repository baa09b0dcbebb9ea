/**
 * Large values on a real node with a folder: in a run, and through the command. test/integrations/services/bucket.test.ts has S3.
 */
import { randomBytes } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { objectName } from "../../../cluster/values/names.ts";
import { keysIn, parseKey, type Key } from "../../../protocol/large-values.ts";
import { createClient, typed, workflow } from "../../../sdk/sdk.ts";
import { flipBit } from "../../cluster/backup/site.ts";
import { printed, useStage } from "../cli/stage.ts";
import { expectReportSurvives } from "./killed-halfway.ts";
import { codec } from "./report.ts";

const root = mkdtempSync(join(tmpdir(), "slct-values-"));
afterAll(() => rmSync(root, { recursive: true }));
const { api, client, deploy, dir, slct } = useStage(["--values-to", `file:${root}/store`]);

test.each([false, true])("a run with large values survives its worker (codec: %s)", (isEncoded) =>
  expectReportSurvives({ api: api(), dir: dir() }, isEncoded),
);

const echo = workflow("echo", { version: 1, signals: { photo: typed<Uint8Array>() } }, async (p, input: unknown) => {
  await p.step("sign", () => new Uint8Array(3000));
  await p.inbox("photo");
  return input;
});

test("the command takes large values from files, shows their sizes, and fetches them", async () => {
  deploy({ workflows: [echo] });
  const json = JSON.stringify({ id: 2 ** 53 - 1, text: '"12345678901234567890'.repeat(100_000) });
  const [photo, photoFile, copy] = [randomBytes(2 ** 20), join(root, "photo"), join(root, "copy")];
  writeFileSync(photoFile, photo);
  expect(await printed(slct("run start echo --id 1 --file -", json))).toBe("echo/1\n");
  await printed(slct(`run tell echo/1 photo --file ${photoFile} --bytes`));
  expect((await slct("run result echo/1")).out === `${json}\n`).toBe(true);

  const shown = await printed(slct("run show echo/1"));
  expect(shown).toMatch(/Input <2.1 MiB> \{"id":9007199254740991,.*…\n[^]*→ <2.9 KiB, binary>[^]*→ <1 MiB, binary>/);
  const [, photoKey = ""] = /To fetch <1 MiB, binary>: slct value get (\S+)/.exec(shown) ?? [];
  await printed(slct(`value get ${photoKey} --out ${copy}`));
  expect(readFileSync(copy).equals(photo)).toBe(true);
  const [, fetchInput = ""] = /To fetch <2.1 MiB>.*: slct (.*)/.exec(await printed(slct("state get echo/1"))) ?? [];
  expect((await slct(fetchInput)).out === json).toBe(true);

  flipBit(join(root, "store", objectName(parseKey(photoKey) as Key)));
  rmSync(copy);
  expect(await slct(`value get ${photoKey} --out ${copy}`)).toMatchObject({
    code: 65,
    err: expect.stringContaining("its hash is wrong") as string,
  });
  expect(readdirSync(root).filter((name) => name.startsWith("copy"))).toEqual([]);
  expect(await printed(slct("value sweep --dry-run"))).toMatch(
    /^Would delete: 0 values, 0 bytes\nNeeded: \d+ values, /,
  );
});

test("the command refuses a number that a workflow would round, and prints one of a result as it is", async () => {
  const json = `[12345678901234567890,"${"x".repeat(2 ** 20)}"]`;
  const refused = await slct("run start exact --file -", json);
  expect([refused.code, refused.err]).toEqual([
    64,
    expect.stringContaining("cannot read 12345678901234567890 exactly"),
  ]);

  const sha256 = Buffer.from(await crypto.subtle.digest("SHA-256", Buffer.from(json))).toString("hex");
  const send = async (method: string, path: string, body: string | null = null) => {
    const response = await fetch(api() + path, { method, body, headers: { "content-type": "application/json" } });
    return response.json();
  };
  const { Key: $slct } = (await send("PUT", `/value/${sha256}`, json)) as { Key: string };
  await send("PUT", "/run/numbers%2F1", JSON.stringify({ Activity: "list" }));
  const [{ Lock }] = (await send("GET", "/queue/numbers/poll?wait=10")) as [{ Lock: string }];
  await send("POST", "/run/numbers%2F1/complete", JSON.stringify({ Lock, Output: { $slct, bytes: json.length } }));
  expect((await slct("run result numbers/1")).out === `${json}\n`).toBe(true);
});

test("the command decodes a large value with its codec", async () => {
  const photo = new Uint8Array(randomBytes(2 ** 19));
  const { id } = await createClient({ endpoints: api(), codec }).start("sealed", photo);
  const [key] = keysIn(JSON.stringify(await client().getState(id)));
  const [codecFile, copy] = [join(root, "codec.mjs"), join(root, "decoded")];
  writeFileSync(codecFile, `export { codec as default } from "${join(import.meta.dirname, "report.ts")}";`);
  await printed(slct(`value get ${key} --codec ${codecFile} --out ${copy}`));
  expect(readFileSync(copy).equals(photo)).toBe(true);
});

test("slct check tries the store", async () => {
  const flags = `--id n1 --cluster-id c --data-dir ${root}/data --callback-slots 0 --port 0 --values-to`;
  expect((await slct(`check ${flags} file:${root}/store`)).out).toMatch(/large values +ok +can write, list, read/);
  writeFileSync(join(root, "file"), "");
  expect((await slct(`check ${flags} file:${root}/file`)).out).toMatch(
    /large values +failed .*a file is where a folder/,
  );
});
