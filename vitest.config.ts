/** The four projects of the tests. The name of a file, or its folder, decides its project: CONTRIBUTING.md. */
import { availableParallelism } from "node:os";
import { defineConfig, type TestProjectInlineConfiguration } from "vitest/config";

// Node.js keeps the code that it has compiled here. The workers of vitest share it with the programs that the tests start.
process.env["NODE_COMPILE_CACHE"] ??= `${import.meta.dirname}/node_modules/.cache/node`;

// A node refuses SLCT_* variables that it does not know, so the processes of the tests must not inherit this one.
const excused = (process.env["SLCT_TEST_WITHOUT"] ?? "").split(",").map((name) => name.trim());
delete process.env["SLCT_TEST_WITHOUT"];

// With this variable each process of Node.js parses all certificates at its start. Only tests that run npm need them.
const authorities = process.env["NODE_EXTRA_CA_CERTS"];
delete process.env["NODE_EXTRA_CA_CERTS"];

const slow = ["test/**/*.slow.test.ts"];
const alone = ["test/**/*.alone.test.ts"];
/** These only compute, but each needs a process of its own. */
const isolated = ["test/**/*.isolated.test.ts", "test/check/*.test.ts"];
const real = ["test/{e2e,faults,integrations}/**/*.test.ts", "test/migrations/{processes,rolling}/*.test.ts"];

/** The tests with real processes that every change has to pass. `--mode core` leaves out the others. */
const core = {
  real: [
    "test/e2e/deploy/{image,packages}.test.ts",
    "test/e2e/states.test.ts",
    "test/e2e/sdk/{commonjs,tutorial}.test.ts",
    "test/faults/crash-sites.test.ts",
    "test/integrations/clients/python-{packages,workflows}*.test.ts",
    "test/migrations/processes/*.test.ts",
  ],
  alone: ["test/e2e/readme.alone.test.ts", "test/faults/sdk/sdk-storm.alone.test.ts"],
};

export default defineConfig(({ mode }) => {
  const isCore = mode === "core";
  const project = (name: string, own: TestProjectInlineConfiguration["test"]): TestProjectInlineConfiguration => ({
    test: {
      name,
      provide: { excused, authorities, isCore },
      setupFiles: ["test/setup.ts"],
      // Far more than any test takes: on a busy machine nothing is to fail for being slow.
      testTimeout: name === "slow" ? 900_000 : 300_000,
      hookTimeout: name === "slow" ? 900_000 : 60_000,
      // Node.js loads the sources itself, as it does for users. Vite would transform each file, and slow down each call.
      experimental: { viteModuleRunner: false, nodeLoader: false },
      ...own,
    },
  });
  const projects = [
    project("quick", { include: ["test/**/*.test.ts"], exclude: [slow, alone, isolated, real].flat(), isolate: false }),
    project("slow", { include: slow, isolate: false }),
    project("processes", { include: [...(isCore ? core.real : real), ...isolated], exclude: alone }),
    project("alone", { include: isCore ? core.alone : alone, fileParallelism: false }),
  ];
  // By default one core is left over, which is half of a small machine.
  return { test: { projects, maxWorkers: availableParallelism() } };
});
