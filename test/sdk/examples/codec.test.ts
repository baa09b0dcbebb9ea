/** The code of the section about codecs in docs/sdk/values.md. */
import { expect, test, vi } from "vitest";
import { encrypted, workflow } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const pay = workflow("pay", { version: 1, requireCodec: true }, (p, card: string) =>
  p.step("charge", () => card.length),
);

function codecOfEnvironment() {
  const codec = encrypted(Buffer.from(process.env["RUN_KEY"] ?? "", "base64"));
  return codec;
}

test("only a client with the codec can start the workflow", async ({ onTestFinished }) => {
  vi.stubEnv("RUN_KEY", Buffer.alloc(32).toString("base64"));
  onTestFinished(() => void vi.unstubAllEnvs());
  const codec = codecOfEnvironment();
  cluster.worker({ workflows: [pay], codec });
  await cluster.untilQuiescent();
  await expect(cluster.client.start(pay, "4111")).rejects.toThrow("pay requires a codec");
  const run = await cluster.newClient({ codec }).start(pay, "4111");
  expect(await cluster.complete(run.result())).toBe(4);
});
