import { availableParallelism } from "node:os";
import { defineConfig } from "vitest/config";
import { cpuReporter } from "./test/cpu-report.ts";
import { LongFilesFirst } from "./test/long-files.ts";
import { globsOf, tiers } from "./test/tiers.ts";

/** The package under its own name, from source: as in examples/. */
const resolve = {
  alias: [
    { find: /^slct\/(client|sdk|otel|ai|ai\/chat|schedules)$/, replacement: `${import.meta.dirname}/sdk/$1.ts` },
    { find: "slct/embedded", replacement: `${import.meta.dirname}/src/embedded/embed.ts` },
    { find: "slct/testing", replacement: `${import.meta.dirname}/src/testing/testing.ts` },
  ],
};

// A node refuses SLCT_* variables that it does not know, so the processes of the tests must not inherit this one.
const excused = (process.env["SLCT_TEST_WITHOUT"] ?? "").split(",").map((name) => name.trim());
delete process.env["SLCT_TEST_WITHOUT"];

// With this variable each process of Node.js parses all certificates at its start. Only tests that run npm need them.
const authorities = process.env["NODE_EXTRA_CA_CERTS"];
delete process.env["NODE_EXTRA_CA_CERTS"];

// By default one core is left over, which is half of a small machine. The projects would override the flag.
const flag = process.argv.find((word) => word.startsWith("--maxWorkers="));
const maxWorkers = flag === undefined ? availableParallelism() : Number(flag.split("=")[1]);

const projects = tiers.map((tier, at) => ({
  resolve,
  test: {
    name: tier.name,
    include: globsOf(tier),
    exclude: tiers.slice(0, at).flatMap(globsOf),
    provide: { excused, authorities },
    setupFiles: ["test/cpu-time.ts", "test/setup.ts"],
    isolate: tier.runs !== "shared",
    ...(tier.runs === "alone" ? { fileParallelism: false } : { maxWorkers }),
    // Far more than any test takes: on a busy machine nothing is to fail for being slow.
    testTimeout: tier.onlyComputes ? 900_000 : 180_000,
    hookTimeout: tier.onlyComputes ? 900_000 : 60_000,
    // All tiers use the same modules, which are then compiled only once.
    fsModuleCache: true,
  },
}));

// `.ci/run` asks for a report by its file. The flag `--reporter` would replace the other reporters.
const writesReport = process.argv.some((word) => word.startsWith("--outputFile.json="));
const reporters = [cpuReporter, "default", ...(writesReport ? ["json"] : [])];

export default defineConfig({ test: { projects, reporters, sequence: { sequencer: LongFilesFirst } } });
