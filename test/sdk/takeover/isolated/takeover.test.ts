/** Workers of a release and of today take turns, with one commit each. everywhere.test.ts has more ways. */
import { describe, test } from "vitest";
import { play } from "../relay.js";
import { stories } from "../stories.js";

describe.for(Object.entries(stories))("%s", ([, story]) => {
  describe.for(["0.2.0", "0.3.0", "0.4.0"] as const)("with %s", (old) => {
    test.for(["crashes after a commit", "stops at a commit"] as const)("each worker %s", async (exit) => {
      // A step that is cut off each time would use up its attempts.
      const relay = { exit, exitsMax: 6 };
      await play(story, { ...relay, first: old, second: "today", client: "today" });
      await play(story, { ...relay, first: "today", second: old, client: old });
    });
  });
});
