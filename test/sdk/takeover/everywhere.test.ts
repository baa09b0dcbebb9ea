/** A worker of one release runs a workflow up to each of its put-backs, and a worker of the other one ends it. */
import { describe, test } from "vitest";
import { exits, play } from "./relay.js";
import { stories } from "./stories.js";

describe.for(Object.entries(stories))("%s", ([, story]) => {
  describe.for(["0.2.0", "today"] as const)("a worker of %s", (first) => {
    test.for(exits)("%s", async (exit) => {
      for (let at = 1, left = 1; left > 0; at++) {
        const relay = { first, client: first, exit, at, exitsMax: 1 };
        left = await play(story, relay).catch((cause: unknown) => {
          throw new Error(`failed with ${JSON.stringify(relay)}`, { cause });
        });
      }
    });
  });
});
