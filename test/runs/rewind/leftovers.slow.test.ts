/** A forced resume sets aside what changed code does not fit, as a retry does with the work after a failure. */
import { beforeEach, describe, expect, test } from "vitest";
import { encrypted, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker } from "../../sdk/cluster-fixture.ts";
import { begin, client, did, effect, fragile, id, outputOf, outside, repair, useStage, type Code } from "./stage.ts";

useStage();

let hasBug: boolean;
beforeEach(() => void (hasBug = true));
const force = { force: true };
const problemOf = async () => (await client.run(id).get()).Problem?.Code;

/** The bug passes a `catch`, which does the work and throws again. */
const broken =
  (work: Code, rest: Code = (p) => effect(p, "ship")): Code =>
  async (p) => {
    await effect(p, "charge");
    try {
      if (hasBug) throw new TypeError("a bug");
      return await rest(p);
    } catch (error) {
      await work(p);
      throw error;
    }
  };
const refund: Code = (p) => effect(p, "refund");

async function resume(options = {}): Promise<void> {
  await client.run(id).resume(options);
  await cluster.advance("1m");
}

/** Corrects the bug, and resumes the run, which does not fit then. */
async function correct(): Promise<void> {
  hasBug = false;
  await resume();
  expect(await problemOf()).toBe("code_changed");
}

describe.for([{}, { codec: encrypted(new Uint8Array(16)) }])("after a catch that has refunded, %#:", (options) => {
  test("a plain resume never ships, and its dry run names the refund", async () => {
    await begin(broken(refund), options);
    await correct();
    expect((await client.previewResume(id)).Warnings).toEqual([expect.stringContaining('set aside "refund" (2)')]);
    await resume();
    await expect(resume({ accept: ["mail"] })).rejects.toThrow('would set aside "refund"');
    expect([await problemOf(), did]).toEqual(["code_changed", ["charge", "refund"]]);
  });

  test.for([force, { accept: ["refund"] }])("a resume with %j does what its dry run says", async (given) => {
    await begin(broken(refund), options);
    await correct();
    const { Again, SetAside, Complete } = await client.previewResume(id, given);
    expect([Again, SetAside, Complete]).toMatchObject([[], [{ Op: "2", Name: "refund" }], true]);
    expect(await problemOf()).toBe("code_changed");
    await resume(given);
    expect([(await client.run(id).get()).Status, did]).toEqual(["completed", ["charge", "refund", "ship"]]);
  });
});

test("a plain resume continues a run whose earlier code is back", async () => {
  let name = "pack";
  await begin((p) => effect(p, name).then(() => p.inbox("go")), { cached: 0 });
  name = "wrap";
  await repair(() => client.run(id).tell("go", "done"));
  expect(await problemOf()).toBe("code_changed");
  name = "pack";
  await resume();
  expect([await outputOf(), did]).toEqual(["done", ["pack"]]);
});

test("a forced resume keeps the signal for a wait that it sets aside", async () => {
  let name = "pack";
  await begin((p) => effect(p, name).then(() => p.inbox("go")), { cached: 0 });
  name = "wrap";
  await repair(() => client.run(id).tell("go", "done"));
  await resume(force);
  expect([await outputOf(), did]).toEqual(["done", ["pack", "wrap"]]);
});

test("a child that is set aside compensates first, and another one continues", async () => {
  const child = workflow("child", { version: 1 }, async (p, name: string) => {
    await effect(p, `book ${name}`);
    p.defer(() => p.sleep("10s").then(() => effect(p, `release ${name}`)));
    await p.sleep("1h");
    return name;
  });
  const spawn: Code = (p) => Promise.resolve(p.spawn(child, "b").id).then(() => p.sleep("1s"));
  const main = (p: RunContext) => p.scope((p) => p.call(child, "a"));
  await begin((p) => Promise.all([p.go(main), p.sleep("1s").then(() => broken(spawn)(p))]), { workflows: [child] });
  await correct();
  await repair(() => client.run(id).resume(force));
  expect([await outputOf(), did]).toEqual([
    ["a", null],
    ["book a", "charge", "book b", "release b", "ship"],
  ]);
});

test("a forced resume starts no timer again, whether it is open or has fired", async () => {
  const remind = (p: RunContext) => p.sleep("1h").then(() => effect(p, "remind"));
  await begin((p) => Promise.all([p.go(remind), p.sleep("5m").then(() => broken(refund)(p))]));
  await correct();
  await resume(force);
  expect(did).toEqual(["charge", "refund", "ship"]);
  await cluster.advance("49m");
  expect(did.at(-1)).toBe("remind");
});

test("next to an open timer, a child that is set aside must have ended", async () => {
  const child = workflow("child", { version: 1 }, (p) => p.sleep("1d"));
  const spawn: Code = (p) => Promise.resolve(p.spawn(child, null).id).then(() => p.sleep("1s"));
  await begin((p) => Promise.all([p.go((p) => p.sleep("1h")), broken(spawn)(p)]), { workflows: [child] });
  await correct();
  const refusal = await resume(force).then(() => "", String);
  await client.run(/Cancel (\S+), and repeat/.exec(refusal)?.[1] ?? "").cancel();
  await cluster.advance("1m");
  await resume(force);
  expect(did).toEqual(["charge", "ship"]);
});

describe("a run with a timeout", () => {
  async function start(code: Code): Promise<void> {
    await begin(() => Promise.resolve());
    await client.deleteState(id, { force: true });
    const timed = workflow("main", { version: 2, timeout: "1h" }, code);
    quietWorker({ workflows: [timed] });
    await client.start(timed, null, { id: "1" });
    await cluster.advance("30m");
    await correct();
  }

  test("keeps its deadline in a forced resume", async () => {
    await start(broken(refund, (p) => p.sleep("1d")));
    await resume(force);
    await cluster.advance("30m");
    expect((await client.run(id).get()).Error?.Code).toBe("timeout");
  });

  test("offers force in its retry, if the timeout has ended the pause", async () => {
    await start((p) => (p.defer(() => effect(p, "release")), broken(refund, (p) => p.sleep("1d"))(p)));
    await cluster.advance("1h");
    await expect(client.run(id).retry()).rejects.toThrow('would set aside "refund"');
    await repair(() => client.run(id).retry(force));
    // The corrected code gets the timeout, so its catch asks for the refund again.
    expect([did, await problemOf()]).toEqual([["charge", "refund", "refund", "release"], undefined]);
  });
});

test("a forced resume completes a retry whose changed code has left work over", async () => {
  await begin(async (p) => {
    const later = p.go((p) => p.sleep("1m").then(() => (outside.isDown ? effect(p, "mail") : null)));
    const [first] = await Promise.allSettled([fragile(p), later]);
    if (first.status === "rejected") throw first.reason;
    return "done";
  });
  await repair(() => client.run(id).retry());
  expect((await client.previewResume(id, force)).SetAside).toMatchObject([{ Name: "mail" }]);
  await resume(force);
  expect([await outputOf(), did]).toEqual(["done", ["mail", "ship"]]);
});

test("a forced resume sets no compensation aside, so the earlier code can finish it", async () => {
  let name = "pack";
  const code: Code = async (p) => {
    p.defer(() => effect(p, "refund").then(() => p.sleep("1h").then(() => effect(p, "mail"))));
    await p.go((p) => effect(p, name));
    await fragile(p);
  };
  await begin(code, { cached: 0 });
  name = "wrap";
  await cluster.advance("2h");
  expect(await problemOf()).toBe("code_changed");
  await resume(force);
  expect(await problemOf()).toBe("code_changed");
  name = "pack";
  await resume();
  expect([(await client.run(id).get()).Status, did]).toEqual(["failed", ["pack", "refund", "mail"]]);
});
