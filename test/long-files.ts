/**
 * Starts the long test files of a tier first, so that none of them ends alone while the other cores are idle.
 */
import { relative, sep } from "node:path";
import { BaseSequencer, type TestSpecification } from "vitest/node";

/** In a fresh clone, vitest orders the files by their size. These are small, and take minutes. */
export const longFiles: readonly string[] = [
  "test/e2e/deploy/git-install.test.ts",
  "test/faults/soak.test.ts",
  "test/integrations/clients/python-workflows.test.ts",
  "test/integrations/stories/stories.test.ts",
  "test/migrations/processes/cluster.test.ts",
  "test/migrations/rolling/cluster.test.ts",
];

export class LongFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const isLong = ({ moduleId }: TestSpecification) =>
      longFiles.includes(relative(this.ctx.config.root, moduleId).replaceAll(sep, "/"));
    return [...sorted.filter(isLong), ...sorted.filter((file) => !isLong(file))];
  }
}
