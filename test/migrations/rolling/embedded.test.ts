/** Today's program takes over the embedded folder of the previous release, while both start and execute orders. */
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { mainFile } from "../../../src/cli/local/node-process.ts";
import { waitFor } from "../../e2e/harness.ts";
import { pathsIn } from "../contents/reports.ts";
import { embedded, newProject, start } from "../../e2e/embedded/folders.ts";

const program = join(import.meta.dirname, "embedded-orders.ts");

test("an embedded folder of the previous release is upgraded under load, and its backup restores every order", async () => {
  const { project } = newProject();
  const { dir, store } = pathsIn(project);
  mkdirSync(join(project, "store"));
  const linesOf = (file: string) =>
    existsSync(join(project, file)) ? readFileSync(join(project, file), "utf8").trimEnd().split("\n") : [];
  const untilMoreOrders = async (version: string) => {
    const count = () => linesOf("started").filter((id) => id.startsWith(`order/${version}`)).length;
    const before = count();
    await waitFor(`further orders of ${version}`, () => count() > before + 30, 60_000);
  };

  const old = start(project, [process.execPath, program, "previous", project]);
  await untilMoreOrders("previous");
  const today = start(project, [process.execPath, program, "today", project]);
  await untilMoreOrders("today");
  const { client, close } = await embedded({ dir });
  await untilMoreOrders("previous");
  old.child.kill("SIGKILL");
  await old.ended;

  const waiting = linesOf("started").filter((id) => id.endsWith("-0"));
  for (const id of waiting) await client.run(id).tell("approval", "yes");
  const ids = linesOf("started");
  for (const id of ids) expect(await client.run(id).result()).toBe(id);
  today.child.kill("SIGTERM");
  expect(await today.ended, today.output()).toBe(0);
  await close();

  const effects = linesOf("effects").map((line) => line.split(" "));
  for (const id of ids) {
    const own = effects.filter(([run]) => run === id);
    const keyed = new Set(own.map(([, step, key]) => `${step} ${key}`));
    expect(
      [...keyed].map((line) => line.split(" ")[0]),
      `each step of ${id} has one key`,
    ).toEqual(["charge", "ship"]);
  }
  const versions = effects.flatMap(([run, , , version]) => (run === "order/previous-a-0" ? [version] : []));
  expect([...new Set(versions)], "this order has crossed the upgrade").toEqual(["previous", "today"]);

  const restore = start(project, [process.execPath, mainFile, "restore", "--from", store, "--embedded", "restored"]);
  expect(await restore.ended, restore.output()).toBe(0);
  const restored = await embedded({ dir: join(project, "restored"), valuesTo: store });
  for (const id of ids) expect(await restored.client.run(id).get()).toMatchObject({ Status: "completed" });
}, 180_000);
