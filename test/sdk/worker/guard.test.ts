/** The guard, for the functions of Node's modules and for libraries. */
import { randomBytes, randomInt, randomUUID } from "node:crypto";
import { promisify } from "node:util";
import { runInThisContext } from "node:vm";
import { expect, test } from "vitest";
import { cluster, start, useTestCluster } from "../cluster-fixture.js";

useTestCluster();

/** A function whose frames are those of an installed package. */
const library = (name: string, call: string) =>
  runInThisContext(`() => ${call}`, { filename: `/app/node_modules/${name}/index.js` }) as () => unknown;

test.each<[string, () => unknown]>([
  ["crypto.randomUUID()", () => randomUUID()],
  ["crypto.randomBytes()", () => randomBytes(8)],
  ["crypto.randomInt()", () => randomInt(9)],
  ["Date()", () => Date()],
  ["process.hrtime()", () => process.hrtime()],
  ["process.hrtime.bigint()", () => process.hrtime.bigint()],
])("%s is stopped, but not in a step", async (call, run) => {
  const { result } = await start(
    async (p) => {
      await p.step("fine", () => void run());
      p.vars["step"] = "done";
      run();
    },
    { warn: () => undefined },
  );
  await expect(result()).rejects.toThrow(`${call} in the code of a workflow`);
  expect(await cluster.client.run("test/1").vars()).toEqual({ step: "done" });
});

test("a library is reported with the line that calls it, if it makes IDs", async () => {
  const warnings: string[] = [];
  const [keys, short] = [library("keys", "crypto.randomUUID()"), library("nanoid", "Math.random()")];
  const logger = library("logger", "[Date.now(), new Date(), Math.random(), process.hrtime.bigint()]");
  const { result } = await start(() => Promise.resolve(void [keys(), short(), logger()]), {
    guard: "warn",
    warn: (warning) => void warnings.push(warning),
  });
  await result();
  expect(warnings).toEqual([
    expect.stringMatching(/^crypto.randomUUID\(\) in a library .*guard.test.ts:\d+/),
    expect.stringMatching(/^Math.random\(\) in a library/),
  ]);
});

test("outside of a turn the functions work as ever", async () => {
  expect(await promisify(randomBytes)(4)).toHaveLength(4);
  expect(Object.keys(process.getBuiltinModule("crypto"))).toContain("randomUUID");
});
