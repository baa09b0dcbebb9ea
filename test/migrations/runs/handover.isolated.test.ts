/** During a deployment, workers of the previous release and of today take turns at a run, with one commit each. */
import { describe, test } from "vitest";
import { previousSdk } from "../../../tools/previous-release.ts";
import { ownSdk, play, type Sdk } from "../../sdk/takeover/relay.ts";
import { stories } from "../../sdk/takeover/stories.ts";
import { recordedStories } from "./stories.ts";

const previous = await previousSdk<Sdk>();
const shared = Object.entries(recordedStories).filter(([name, story]) => name in stories || story.isHandedOver);

describe.for(shared)("%s", ([, story]) => {
  test.for(["crashes after a commit", "stops at a commit"] as const)("each worker %s", async (exit) => {
    // A step that is cut off each time would use up its attempts.
    const relay = { exit, exitsMax: 6 };
    await play(story, { ...relay, first: previous, second: ownSdk, client: ownSdk });
    await play(story, { ...relay, first: ownSdk, second: previous, client: previous });
  });
});
