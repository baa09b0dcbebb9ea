import { availableParallelism } from "node:os";
import { posix } from "node:path";
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { globOf, positionOf, tiers } from "./test/tiers.js";

/** The package under its own name, from source: as in examples/. */
const resolve = {
  alias: [
    { find: /^slct\/(client|sdk|otel|ai|ai\/chat|schedules)$/, replacement: `${import.meta.dirname}/sdk/$1.ts` },
    { find: "slct/embedded", replacement: `${import.meta.dirname}/src/embedded/embed.ts` },
    { find: "slct/testing", replacement: `${import.meta.dirname}/testkit/testing.ts` },
  ],
};

// A node refuses SLCT_* variables that it does not know, so the processes of the tests must not inherit this one.
const excused = (process.env["SLCT_TEST_WITHOUT"] ?? "").split(",").map((name) => name.trim());
delete process.env["SLCT_TEST_WITHOUT"];

// With this variable each process of Node.js parses all certificates at its start. Only tests that run npm need them.
const authorities = process.env["NODE_EXTRA_CA_CERTS"];
delete process.env["NODE_EXTRA_CA_CERTS"];

const projects = tiers.map(({ name, paths, runs }, at) => ({
  resolve,
  test: {
    name,
    include: paths.map(globOf),
    exclude: tiers.slice(0, at).flatMap((earlier) => earlier.paths.map(globOf)),
    provide: { excused, authorities },
    setupFiles: ["test/setup.ts"],
    isolate: runs !== "shared",
    // By default one core is left over, which is half of a small machine.
    ...(runs === "alone" ? { fileParallelism: false } : { maxWorkers: availableParallelism() }),
    // Far more than any test takes: on a busy machine nothing is to fail for being slow.
    testTimeout: runs === "background" ? 900_000 : 180_000,
    hookTimeout: runs === "background" ? 900_000 : 60_000,
  },
}));

/** In a new clone vitest starts the largest files first. A short file with a long test would then end alone, on one core. */
class TierSequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const position = ({ moduleId }: TestSpecification) => positionOf(posix.relative(this.ctx.config.root, moduleId));
    return (await super.sort(files)).sort((a, b) => position(a) - position(b));
  }
}

export default defineConfig({ test: { projects, sequence: { sequencer: TierSequencer } } });
