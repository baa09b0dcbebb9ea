/**
 * Runs every transcript of this folder, each on an engine of its own. A transcript holds from the cluster version that it
 * configures, which is 1 by default, up to today's. Only version-1.txt has rules that later versions have replaced.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "vitest";
import { newestVersion } from "../../protocol/frozen/features.js";
import { checkTranscript, listTranscripts } from "../datadriven.js";
import { Session } from "./session.js";

const folder = join(import.meta.dirname, "transcripts");

const names = listTranscripts(folder);

function isOfToday(name: string): boolean {
  return readFileSync(join(folder, name), "utf8").includes(`configure version=${newestVersion}`);
}

function play(name: string, session: Session): void {
  checkTranscript(folder, name, (command) => session.run(command));
}

test.each(names)("%s", (name) => play(name, new Session()));

test.each(names.filter((name) => name !== "version-1.txt" && !isOfToday(name)))(
  "%s, in today's cluster version",
  (name) => play(name, new Session({ versionMin: newestVersion })),
);
