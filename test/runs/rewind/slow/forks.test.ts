/** What a fork shares with its original, and what the later repairs of both make of that. */
import { describe, expect, test } from "vitest";
import { encrypted, Failure, type ProcessContext } from "../../../../sdk/sdk.js";
import { cluster } from "../../../sdk/cluster-fixture.js";
import { begin, client, effect, fragile, id, outputOf, outside, repair, useStage } from "../stage.js";

useStage();

const forkId = "main/fork";
const secret = { codec: encrypted(new Uint8Array(16)) };

async function fork(from: string): Promise<void> {
  await client.fork(id, { id: "fork", from });
  await cluster.advance("10m");
}

describe.for([{}, secret])("with the worker options %#, the reset of a fork returns the copied signals", (options) => {
  const collect = (p: ProcessContext, last: (p: ProcessContext) => PromiseLike<unknown> | undefined) =>
    p.loop<string[], string[]>([], async (earlier, p) => {
      const all = [...earlier, await p.inbox<string>("note")];
      if (all.length < 3) return all;
      await last(p);
      return p.done(all);
    });
  const failing = () => {
    if (outside.isDown) throw new Failure("down");
    return undefined;
  };

  test.for<[string, (p: ProcessContext) => PromiseLike<unknown>]>([
    ["a running loop", (p) => collect(p, fragile)],
    ["an ended loop", (p) => collect(p, () => undefined)],
    ["a failed loop", (p) => collect(p, failing).then(undefined, () => "caught")],
  ])("of %s", async ([, loop]) => {
    await begin(async (p) => {
      await effect(p, "first");
      const notes = await loop(p);
      await fragile(p);
      return notes;
    }, options);
    for (const note of "abc") await client.tell(id, "note", note);
    await cluster.advance("10m");
    await fork("ship");
    const { Signals } = await repair(() => client.reset(forkId, "first"));
    expect([Signals, await outputOf(forkId)]).toEqual([3, ["a", "b", "c"]]);
  });
});
