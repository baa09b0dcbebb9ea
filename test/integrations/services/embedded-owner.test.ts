/** The command, run by root, and the embedded folder of another user. */
import { chownSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { openIdentity } from "../../../cluster/disk/identity.ts";
import { mainFile } from "../../../src/cli/local/node-process.ts";
import { newEmbeddedNode } from "../../../src/embedded/new-node.ts";
import { needs } from "../../needs.ts";
import { newProject, start } from "../../e2e/embedded/folders.ts";

test.runIf(needs("root"))("it starts no node there, and does not pick the folder by itself", async () => {
  const { project, dir } = newProject();
  const { clusterId, id, members } = newEmbeddedNode(dir);
  openIdentity(dir, clusterId, id, members);
  for (const path of [dir, join(dir, "identity.json")]) chownSync(path, 10_001, 10_001);
  const slct = async (...args: string[]) => {
    const command = start(project, [process.execPath, mainFile, ...args], { XDG_CONFIG_HOME: project });
    return [await command.ended, command.output()];
  };

  expect(await slct("-e", dir, "status")).toEqual([70, expect.stringContaining("Run the command as that user")]);
  expect(await slct("console")).toEqual([0, "http://127.0.0.1:8081/console\n"]);
  expect(readdirSync(dir)).toEqual(["identity.json"]);
});
