/** The worker processes of the soak test. */
import { spawn, type ChildProcess, type StdioOptions } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { projectDir } from "../../src/cli/local/project.ts";
import { heapFlags, heapVariables, liveHeapMiB } from "../bench/load/heap.ts";
import type { Ledger } from "./ledger/ledger.ts";
import type { Message } from "./ledger/link.ts";

export interface WorkersOptions {
  readonly dir: string;
  /** An interpreter that has httpx. */
  readonly python: string;
  readonly ledger: Ledger;
  readonly onViolation: (what: string) => void;
}

export class Workers {
  readonly #options: WorkersOptions;
  readonly #children = new Map<string, ChildProcess>();
  readonly #ready = new WeakSet<ChildProcess>();

  constructor(options: WorkersOptions) {
    this.#options = options;
  }

  /** @param name begins with `python` for a Python worker */
  start(name: string, endpoints: readonly string[]): void {
    const { dir, python, onViolation } = this.#options;
    const isPython = name.startsWith("python");
    const [program = "", ...args] = isPython
      ? [python, join(projectDir, "tools/soak/worker.py")]
      : [process.execPath, ...heapFlags, join(import.meta.dirname, "worker.ts")];
    const log = openSync(join(dir, `${name}.log`), "a");
    const env = { ...process.env, ...heapVariables(this.#heapFile(name)), PYTHONPATH: join(projectDir, "python") };
    const stdio: StdioOptions = ["pipe", log, log, isPython ? "ignore" : "ipc"];
    const child = spawn(program, [...args, dir, name, ...endpoints], { env, stdio });
    closeSync(log);
    if (!isPython) this.#connect(name, child);
    child.once("exit", () => {
      this.#children.delete(name);
      if (!child.killed) onViolation(`${name} has ended by itself: see ${name}.log`);
    });
    this.#children.set(name, child);
  }

  /** Connects a TypeScript worker to the bank. */
  #connect(name: string, child: ChildProcess): void {
    const hear = this.#options.ledger.hire(name);
    child.on("message", (message: Message) => {
      this.#ready.add(child);
      const reply = hear(message);
      // The worker may be dead by now.
      if (reply !== undefined) child.send(reply, () => undefined);
    });
    // This event comes after the last message.
    child.once("close", () => hear({ is: "lost" }));
  }

  /** The heap of a TypeScript worker after a garbage collection. The signal for that would end a worker that is still starting. */
  async liveHeapMiB(name: string): Promise<number | undefined> {
    const child = this.#children.get(name);
    if (child?.pid === undefined || !this.#ready.has(child)) return undefined;
    return Math.round(await liveHeapMiB(child.pid, this.#heapFile(name)));
  }

  #heapFile(name: string): string {
    return join(this.#options.dir, `${name}.heap`);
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
