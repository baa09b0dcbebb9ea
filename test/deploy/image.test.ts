/** The Dockerfile, and the files that name its image. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { validate } from "dockerfile-utils";
import { expect, test } from "vitest";
import { projectDir } from "../../src/cli/local/project.ts";
import { shipped } from "./files.ts";

test("the linter accepts the Dockerfile", () => {
  expect(validate(shipped("Dockerfile"))).toEqual([]);
  expect(validate(shipped("Dockerfile").replace("--interval", "--every"))).not.toEqual([]);
});

test.each(["Dockerfile", "compose.yaml", "kubernetes.yaml"])("%s names the image of this release", (file) => {
  const { version } = JSON.parse(readFileSync(join(projectDir, "package.json"), "utf8")) as { version: string };
  expect(shipped(file).match(/slct:\d\S+/g)).toEqual([`slct:${version}`]);
});
