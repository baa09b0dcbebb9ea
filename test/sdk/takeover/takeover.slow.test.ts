/** Workers take turns at each story, with one commit or step each. */
import { describe, test } from "vitest";
import { play } from "./relay.ts";
import { stories } from "./stories.ts";

describe.for(Object.entries(stories))("%s", ([, story]) => {
  // A step that is cut off each time would use up its attempts.
  test.for(["crashes before a commit", "drains at a commit", "stops in a step"] as const)(
    "each worker %s",
    async (exit) => void (await play(story, { exit, exitsMax: 6 })),
  );
});
