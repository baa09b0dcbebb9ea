/** The two builds of a rolling upgrade: the frozen one of the previous release, and today's. */
import { join } from "node:path";
import type * as ai from "../../../sdk/ai.ts";
import type * as chat from "../../../sdk/ai/chat.ts";
import type * as schedules from "../../../sdk/schedules.ts";
import type * as sdk from "../../../sdk/sdk.ts";
import { projectDir } from "../../../src/cli/local/project.ts";
import type * as embedded from "../../../src/embedded/embed.ts";
import { importBuilt, previousDir } from "../../../tools/previous-release.ts";

export type Version = "previous" | "today";
export type Release = typeof sdk & typeof schedules & typeof embedded;
export type ChatRelease = typeof sdk & typeof ai & typeof chat;

const dirOf = (version: Version) => (version === "today" ? projectDir : previousDir());

export function mainOf(version: Version): string {
  return join(dirOf(version), "dist/src/main.js");
}

export function pythonPathOf(version: Version): string {
  return join(dirOf(version), "python");
}

export function sdkOf(version: Version): Promise<Release> {
  return importBuilt(dirOf(version), "sdk/sdk", "sdk/schedules", "src/embedded/embed");
}

export function chatSdkOf(version: Version): Promise<ChatRelease> {
  return importBuilt(dirOf(version), "sdk/sdk", "sdk/ai", "sdk/ai/chat");
}
