/** During a deployment, workers of the previous release and of today take turns at a run, with one commit each. */
import { describe, test } from "vitest";
import { ownSdk, play, type Sdk } from "../../sdk/takeover/relay.ts";
import { stories } from "../../sdk/takeover/stories.ts";
import { recordedStories } from "./stories.ts";

const previous = (await import(new URL("../previous/sdk.js", import.meta.url).href)) as Sdk;
const shared = Object.entries(recordedStories).filter(([name, story]) => name in stories || story.isHandedOver);

describe.for(shared)("%s", ([name, story]) => {
  test.for(["crashes after a commit", "stops at a commit"] as const)("each worker %s", async (exit) => {
    // A step that is cut off each time would use up its attempts.
    const relay = { exit, exitsMax: 6 };
    // The previous release would give a message other keys, so it leaves an object alone that today's worker has had.
    if (name === "objects") return void (await play(story, { exit, exitsMax: 1, first: previous, second: ownSdk }));
    await play(story, { ...relay, first: previous, second: ownSdk, client: ownSdk });
    // This story stores a date, so its run gets a layout that the previous release leaves alone.
    const client = name === "steps with retries" ? ownSdk : previous;
    await play(story, { ...relay, first: ownSdk, second: previous, client });
  });
});
