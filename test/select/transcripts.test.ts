/**
 * Runs every transcript of this folder, each on an engine of its own.
 */
import { join } from "node:path";
import { test } from "vitest";
import { checkTranscript, listTranscripts } from "../datadriven.ts";
import { Session } from "./session.ts";

const folder = join(import.meta.dirname, "transcripts");

test.each(listTranscripts(folder))("%s", (name) => {
  const session = new Session();
  checkTranscript(folder, name, (command) => session.run(command));
});
