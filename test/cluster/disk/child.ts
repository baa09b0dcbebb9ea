/** Runs production code in another process, so that the test can kill it or make its system calls fail. */
import { spawn, type ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";

export interface Ended {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly lines: readonly string[];
  readonly errors: string;
}

/** Runs `command` to its end, and calls `onLine` for each line of output. */
export function run(
  command: readonly [string, ...string[]],
  onLine: (line: string, child: ChildProcess) => void = () => undefined,
): Promise<Ended> {
  return new Promise((done, fail) => {
    const [file, ...args] = command;
    const child = spawn(file, args, { stdio: ["ignore", "pipe", "pipe"] });
    const lines: string[] = [];
    let errors = "";
    child.stderr.on("data", (chunk: Buffer) => (errors += chunk.toString()));
    createInterface(child.stdout).on("line", (line) => {
      lines.push(line);
      onLine(line, child);
    });
    child.on("error", fail);
    child.on("close", (code, signal) => done({ code, signal, lines, errors }));
  });
}
