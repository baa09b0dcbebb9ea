/** A worker of one release runs a workflow up to each of its commits, and a worker of the other one ends it. */
import { describe, test } from "vitest";
import { exits, play, type Exit } from "../relay.js";
import { stories } from "../stories.js";

/** These leave each stored state, and each step that is cut off. Other exits cost time and mostly repeat them. */
const mainExits: readonly Exit[] = ["crashes after a commit", "stops in a step"];
const handovers = [
  ["0.2.0", "today", exits],
  ["today", "0.2.0", exits],
  ["0.3.0", "today", mainExits],
  ["0.4.0", "today", mainExits],
  ["today", "0.4.0", ["crashes after a commit"]],
] as const;

describe.for(Object.entries(stories))("%s", ([, story]) => {
  describe.for(handovers)("from %s to %s: the first worker", ([first, second, ways]) => {
    test.for(ways)("%s", async (exit) => {
      for (let at = 1, left = 1; left > 0; at++) {
        const relay = { first, second, client: first, exit, at, exitsMax: 1 };
        left = await play(story, relay).catch((cause: unknown) => {
          throw new Error(`failed with ${JSON.stringify(relay)}`, { cause });
        });
      }
    });
  });
});
