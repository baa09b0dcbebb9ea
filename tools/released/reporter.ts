/**
 * A reporter for vitest that appends a line of JSON with the result of each test to a report, as report.py does.
 */
import { appendFileSync } from "node:fs";
import type { Reporter, SerializedError, TestModule } from "vitest/node";

export interface Result {
  readonly file: string;
  /** The titles of the test and its suites, joined by " > ". It is "" for a failure of the file itself. */
  readonly title: string;
  readonly status: "passed" | "failed" | "skipped";
  readonly message: string;
  readonly ms: number;
}

export function failureOfFile(file: string, message: string): Result {
  return { file, title: "", status: "failed", message, ms: 0 };
}

export function reporter(report: string): Reporter {
  const write = (result: Result) => appendFileSync(report, `${JSON.stringify(result)}\n`);
  return {
    onTestModuleEnd(module) {
      for (const result of resultsOf(module)) write(result);
    },
    onTestRunEnd(modules, unhandled) {
      // A failed test leaves promises behind that nobody awaits. In any other file such an error is a failure itself.
      const failed = modules.filter((module) => module.state() === "failed").map(({ moduleId }) => moduleId);
      const unexplained = unhandled.filter((error) => !failed.includes(String(error["VITEST_TEST_PATH"])));
      if (unexplained.length > 0) write(failureOfFile("(outside of the tests)", textOf(unexplained)));
    },
  };
}

function resultsOf(module: TestModule): Result[] {
  const file = module.relativeModuleId;
  const results = [...module.children.allTests()].map((test): Result => {
    const { state, errors = [] } = test.result();
    const ms = test.diagnostic()?.duration ?? 0;
    if (state === "pending") return { file, title: test.fullName, status: "failed", message: "It has not ended.", ms };
    return { file, title: test.fullName, status: state, message: textOf(errors), ms };
  });
  const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
  return errors.length === 0 ? results : [...results, failureOfFile(file, textOf(errors))];
}

function textOf(errors: readonly SerializedError[]): string {
  const lines = [];
  for (const { message, stack = "", diff } of errors) {
    // The stack of a timeout lacks its message.
    lines.push(stack.includes(message) ? stack : `${message}\n${stack}`);
    if (typeof diff === "string") lines.push(diff);
  }
  return lines.join("\n");
}
