/** What those learn who have the ID of a promise, when a repair or a fork has left it behind. */
import { beforeEach, describe, expect, test } from "vitest";
import { encrypted } from "../../../sdk/sdk.ts";
import { cluster } from "../../sdk/cluster-fixture.ts";
import { begin, client, effect, id, outputOf, useStage, type Code } from "./stage.ts";

useStage();

const mailed: string[] = [];
beforeEach(() => void (mailed.length = 0));

const approving: Code = async (p) => {
  await effect(p, "quote");
  const approval = p.promise();
  await p.step("mail", () => mailed.push(approval.id));
  await effect(p, "note");
  const response = await approval;
  await effect(p, "ship");
  return response;
};

async function after<T>(call: Promise<T>): Promise<T> {
  const outcome = await call;
  await cluster.advance("1m");
  return outcome;
}

describe("the ID of a promise that a reset has replaced", () => {
  const refusal = { code: "closed", message: expect.stringContaining("has made a new promise") as string };

  test.for([{}, { codec: encrypted(new Uint8Array(16)) }])("is refused while the run waits: %#", async (options) => {
    await begin(approving, options);
    await after(client.run(id).reset("quote"));
    const [old = "", current = ""] = mailed;
    await expect(client.resolve(old, "old")).rejects.toMatchObject(refusal);
    await expect(client.reject(old, new Error("no"))).rejects.toMatchObject(refusal);
    await after(client.resolve(current, "new"));
    expect(await outputOf()).toBe("new");
  });

  test("is refused after the new one is settled", async () => {
    await begin(approving);
    await after(client.run(id).reset("quote"));
    const [old = "", current = ""] = mailed;
    await after(client.resolve(current, "new"));
    await expect(client.resolve(old, "old")).rejects.toMatchObject(refusal);
  });
});

test("a promise from before the point of a reset keeps its ID", async () => {
  await begin(approving);
  await after(client.run(id).reset("note"));
  await after(client.resolve(String(mailed[0]), "yes"));
  expect(await outputOf()).toBe("yes");
});

test("the ID of a promise of an earlier run is accepted, if nobody has repaired the later run", async () => {
  await begin(approving);
  await client.run(id).terminate();
  await after(client.start({ name: "main", version: "1" }, null, { id: "1", ifEnded: "restart" }));
  await expect(client.resolve(String(mailed[0]), "old")).resolves.toBeUndefined();
});

describe("a fork", () => {
  test("from behind the step that has delivered a promise names its own ID of it", async () => {
    await begin(approving);
    const options = { from: "note", id: "2" };
    const own = String(mailed[0]).replace(id, "main/2");
    const { Warnings } = await client.previewFork(id, options);
    expect(Warnings).toEqual([expect.stringContaining(own)]);
    const heard: string[] = [];
    await after(cluster.newClient({ onWarning: (warning) => heard.push(warning) }).fork(id, options));
    expect(heard).toEqual(Warnings);
    await after(client.resolve(own, "yes"));
    expect(await outputOf("main/2")).toBe("yes");
  });

  test("over HTTP has that warning in its response", async () => {
    await begin(approving);
    const body = JSON.stringify({ ID: "2", From: "note" });
    const headers = { authorization: "Bearer slct_test", "content-type": "application/json" };
    const response = await cluster.fetch("http://memory/run/app:main%2F1/fork", { method: "POST", headers, body });
    expect(await response.json()).toMatchObject({ Warnings: [expect.stringContaining("main/2/p/2/")] });
  });

  test.for(["quote", "mail", "ship"])("from %s has no warning", async (from) => {
    await begin(approving);
    await after(client.resolve(String(mailed[0]), "yes"));
    expect((await client.previewFork(id, { from })).Warnings).toBeUndefined();
  });
});
