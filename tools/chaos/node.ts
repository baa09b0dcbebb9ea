/** Runs a normal node, and arms its failpoints when the parent process sends a message. It responds to each message. */
import { pathToFileURL } from "node:url";
import type * as failpoints from "../../cluster/failpoint.ts";
import { builtFile } from "../../src/cli/local/project.ts";
import { strikeAt, type Armed } from "./arming.ts";

const importBuilt = (path: string): Promise<unknown> => import(pathToFileURL(builtFile(path)).href);
const { armFailpoints } = (await importBuilt("cluster/failpoint.js")) as typeof failpoints;

process.on("message", ({ arm }: { readonly arm: Armed | null }) => {
  armFailpoints(arm === null ? undefined : strikeAt(arm));
  process.send?.({});
});
await importBuilt("src/main.js");
