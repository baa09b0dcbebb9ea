/** The two builds of a rolling upgrade: the frozen one of the previous release, and today's. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as ai from "../../../sdk/ai.ts";
import type * as chat from "../../../sdk/ai/chat.ts";
import type * as schedules from "../../../sdk/schedules.ts";
import type * as sdk from "../../../sdk/sdk.ts";
import { projectDir } from "../../../src/cli/local/project.ts";
import type * as embedded from "../../../src/embedded/embed.ts";

export type Version = "previous" | "today";
export type Release = typeof sdk & typeof schedules & typeof embedded;
export type ChatRelease = typeof sdk & typeof ai & typeof chat;

const previous = join(projectDir, "test/migrations/previous");
const dist = join(projectDir, "dist");

export function mainOf(version: Version): string {
  return join(version === "today" ? projectDir : previous, "dist/src/main.js");
}

export function pythonPathOf(version: Version): string {
  return version === "today" ? join(projectDir, "python") : join(previous, "python.zip");
}

export function sdkOf(version: Version): Promise<Release> {
  if (version === "previous") return load(previous, "sdk.js");
  return load(dist, "sdk/sdk.js", "sdk/schedules.js", "src/embedded/embed.js");
}

export function chatSdkOf(version: Version): Promise<ChatRelease> {
  if (version === "previous") return load(previous, "chat.js");
  return load(dist, "sdk/sdk.js", "sdk/ai.js", "sdk/ai/chat.js");
}

async function load<T>(folder: string, ...files: string[]): Promise<T> {
  const modules = files.map((file) => import(pathToFileURL(join(folder, file)).href) as Promise<object>);
  return Object.assign({}, ...(await Promise.all(modules))) as T;
}
