/** The worker processes of the soak test. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { builtFile, projectDir } from "../../src/cli/local/project.js";

export interface WorkersOptions {
  readonly dir: string;
  /** An interpreter that has httpx. */
  readonly python: string;
  readonly onViolation: (what: string) => void;
}

export class Workers {
  readonly #options: WorkersOptions;
  readonly #children = new Map<string, ChildProcess>();

  constructor(options: WorkersOptions) {
    this.#options = options;
  }

  /** @param name begins with `python` for a Python worker */
  start(name: string, endpoints: readonly string[]): void {
    const { dir, python, onViolation } = this.#options;
    const [program, file] = name.startsWith("python")
      ? [python, join(projectDir, "tools/soak/worker.py")]
      : [process.execPath, builtFile("tools/soak/worker.js")];
    const log = openSync(join(dir, `${name}.log`), "a");
    const env = { ...process.env, PYTHONPATH: join(projectDir, "python") };
    const child = spawn(program, [file, dir, name, ...endpoints], { env, stdio: ["pipe", log, log] });
    closeSync(log);
    child.once("exit", () => {
      this.#children.delete(name);
      if (!child.killed) onViolation(`${name} has ended by itself: see ${name}.log`);
    });
    this.#children.set(name, child);
  }

  pidOf(name: string): number | undefined {
    return this.#children.get(name)?.pid;
  }

  async kill(name: string): Promise<void> {
    const child = this.#children.get(name);
    if (child?.kill("SIGKILL")) await once(child, "exit");
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#children.keys()].map((name) => this.kill(name)));
  }
}
