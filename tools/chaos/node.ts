/** Runs a normal node, and arms its failpoints when the parent process sends a message. It responds to each message. */
import { armFailpoints } from "../../cluster/failpoint.ts";
import { strikeAt, type Armed } from "./arming.ts";

process.on("message", ({ arm }: { readonly arm: Armed | null }) => {
  armFailpoints(arm === null ? undefined : strikeAt(arm));
  process.send?.({});
});
await import("../../src/main.ts");
