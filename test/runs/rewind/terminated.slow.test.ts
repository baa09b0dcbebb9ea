/** A termination leaves open whether a step with one attempt has had its effect, so a retry asks for a decision. */
import { describe, expect, test } from "vitest";
import { encrypted, Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, until } from "../../sdk/cluster-fixture.ts";
import { begin, client, did, effect, id, outputOf, outside, repair, useStage } from "./stage.ts";

useStage();

let endAttempt = () => {};
const hang = () => new Promise<string>((resolve) => (endAttempt = () => resolve("late")));
const wires = () => did.filter((name) => name === "wire").length;

function wire(p: RunContext) {
  const attempt = () => (did.push("wire") && wires() > 1 ? "again" : hang());
  return p.step("wire", attempt, { retry: { attempts: 1 } });
}

async function terminateInStep(run: string): Promise<void> {
  await until(() => wires() > 0);
  await client.run(run).terminate();
  endAttempt();
  await cluster.advance("1m");
}

describe.for([{}, { codec: encrypted(new Uint8Array(16)) }])("with the worker options %#", (options) => {
  async function terminateChild(): Promise<void> {
    const child = workflow("child", { version: 1 }, (p: RunContext) => p.inbox("go").then(() => wire(p)));
    await begin((p) => p.call(child, null, { id: "1" }), { ...options, workflows: [child] });
    await client.run("child/1").tell("go", null);
    await terminateInStep("child/1");
  }

  async function terminateCompensation(): Promise<void> {
    const refund = () => (outside.isDown ? Promise.reject(new Failure("down")) : null);
    await begin(async (p) => {
      await effect(p, "charge");
      p.defer(() => p.step("refund", refund).then(() => wire(p)));
      throw new Failure("sold out");
    }, options);
    outside.isDown = false;
    await client.run(id).retry();
    await terminateInStep(id);
  }

  test("the step of a child executes again only by force", async () => {
    await terminateChild();
    await expect(client.run(id).retry()).rejects.toThrow(/wire of child\/1 has only one attempt.*settle it/);
    const { Again } = await client.previewRetry(id, { force: true });
    expect(Again.filter(({ Name }) => Name === "wire")).toMatchObject([{ Keys: "same" }]);
    await repair(() => client.run(id).retry({ force: true }));
    expect([await outputOf(), wires()]).toEqual(["again", 2]);
  });

  test("the step of a child can be settled", async () => {
    await terminateChild();
    await client.run("child/1").settle("wire", { value: "by hand" });
    await repair(() => client.run(id).retry());
    expect([await outputOf(), wires()]).toEqual(["by hand", 1]);
  });

  test("the step of a compensation executes again only by force", async () => {
    await terminateCompensation();
    await expect(client.run(id).retry()).rejects.toThrow(/wire of main\/1 has only one attempt.*settle it/);
    await repair(() => client.run(id).retry({ force: true }));
    expect([(await client.run(id).get()).Problem, did]).toEqual([undefined, ["charge", "wire", "wire"]]);
  });

  test("the step of a compensation can be settled", async () => {
    await terminateCompensation();
    await repair(() => client.run(id).settle("wire", { value: "by hand" }));
    expect([(await client.run(id).get()).Problem, did]).toEqual([undefined, ["charge", "wire"]]);
  });
});
