/**
 * `slct run export` with real processes. test/cli/archive.slow.test.ts has the rules.
 */
import { once } from "node:events";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import { createClient } from "../../../sdk/client.ts";
import { workflow } from "../../../sdk/sdk.ts";
import { printed, useStage } from "../cli/stage.ts";
import { waitFor } from "../harness.ts";
import { linesIn } from "./lines.ts";

const idsIn = async (folder: string) => (await linesIn(openObjectStore(`file:${folder}`, {}))).map(({ ID }) => ID);

describe("with the default retention", () => {
  const { api, client, deploy, dir, shell, slct, spawn } = useStage();

  test("an export that is killed and repeated while runs end has each finished run once", async () => {
    const child = workflow("job.part", { version: 1 }, (p, n: number) => p.step("double", () => 2 * n));
    const job = workflow("job", { version: 1 }, (p, n: number) => p.call(child, n));
    deploy({ workflows: [job, child] });
    let started = 0;
    const finishSome = () =>
      Promise.all(
        Array.from({ length: 6 }, async () =>
          client()
            .run((await client().start(job, started++)).id)
            .result(),
        ),
      );
    const to = join(dir(), "killed");
    const line = `run export --to ${to} --prefix job --until now --runs-per-file 2`;
    await finishSome();
    const codes = [];
    for (let round = 0; round < 3; round++) {
      await finishSome();
      const exporting = spawn(line);
      await Promise.all([
        finishSome(),
        once(exporting.child.stdout ?? process, "data").then(() => exporting.child.kill("SIGKILL")),
      ]);
      codes.push((await exporting).code);
    }
    expect(codes).toContain(null);
    await printed(slct(line));
    const { Runs } = await client().listRuns({ prefix: "job", limit: 1000 });
    expect(Runs).toHaveLength(2 * started);
    expect((await idsIn(to)).sort()).toEqual(Runs.map(({ ID }) => ID).sort());
  });

  test("a first try: a relative folder, a namespace, and runs that have just ended", async () => {
    const shop = createClient({ endpoints: api(), namespace: "shop" });
    await shop.run((await shop.start("order", null, { id: "17" })).id).terminate();
    const command = `cd ${dir()} && slct run export --to 'my archive' --namespace shop`;
    expect(await printed(shell(`${command} --until 1h`))).toBe(`0 runs exported to file:${dir()}/my archive.\n`);
    expect(await printed(shell(`${command} --until now`))).toMatch(
      /^runs\/day=[\d-]{10}\/\d\d\.jsonl\.gz: 1 run\n1 run exported/,
    );
    expect(await printed(shell(command))).toMatch(/^0 runs exported[^]*or with --until now/);
    expect(await idsIn(join(dir(), "my archive"))).toEqual(["order/17"]);
    expect(JSON.parse(readFileSync(join(dir(), "my archive", "export.json"), "utf8"))).toHaveProperty("Cluster");
    expect(await shell(`${command}2`)).toMatchObject({
      code: 64,
      err: expect.stringContaining("--namespace shop,") as string,
    });
    renameSync(join(dir(), "my archive"), join(dir(), "unmounted"));
    expect((await shell(command)).code).toBe(74);
    expect(await printed(shell(`${command} --until now --new-archive`))).toContain("1 run exported");
  });

  test("a store that fails has its message and its exit code", async () => {
    writeFileSync(join(dir(), "file"), "");
    const [blocked, wrong] = await Promise.all([
      slct(`run export --to ${dir()}/file/archive`),
      slct("run export --to gs://acme"),
    ]);
    expect([blocked.code, blocked.err]).toEqual([74, expect.stringContaining("a file is where a folder must be")]);
    expect([wrong.code, wrong.err]).toEqual([64, "slct: The URL of a store is s3://BUCKET/PREFIX or file:FOLDER.\n"]);
  });
});

describe("with a short retention", () => {
  const { client, dir, slct } = useStage(["--retention-ms", "200"]);

  test("a gap fails the export, which says how to go on", async () => {
    const line = `run export --to ${dir()}/archive --until now`;
    await printed(slct(line));
    await client()
      .run((await client().start("lost", null)).id)
      .terminate();
    await waitFor("the deletion", async () => (await client().listRuns()).Runs.length === 0);
    const { code, err } = await slct(line);
    expect([code, err]).toEqual([65, expect.stringMatching(/may have been deleted[^]*200 ms[^]*--accept-gap/)]);
    expect(await slct(`${line} --accept-gap`)).toMatchObject({
      code: 0,
      err: expect.stringContaining("may have been") as string,
    });
  });
});
