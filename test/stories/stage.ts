/**
 * A namespace in which stories play: the program of an SDK, and the TypeScript worker that it calls.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { activity, implement, worker, workflow, type Worker } from "../../sdk/sdk.ts";
import { root } from "../tidy/sources.ts";

export const reference = [process.execPath, join(root, "test/stories/program.ts")];

export interface Setup {
  /** Of a node. */
  readonly api: string;
  /** Where the program connects. */
  readonly endpoint: string;
  readonly command: readonly string[];
  readonly cached: number;
}

const double = workflow<number, number>("double");
const peer = workflow("peer", { version: 1 }, async (p, n: number) => p.call(double, await p.call(double, n)));
const upper = implement(activity<string, string>("text", "upper"), (text) => text.toUpperCase());

let stages = 0;

export class Stage {
  readonly namespace = `s${process.pid}-${++stages}`;
  readonly dir = mkdtempSync(join(tmpdir(), "slct-story-"));
  readonly setup: Setup;
  /** What the programs have written. */
  log = "";
  #program: { readonly child: ChildProcess; readonly ended: Promise<unknown> } | undefined;
  #peer: Worker | undefined;
  #code: string;

  constructor(setup: Setup, code = "old") {
    this.setup = setup;
    this.#code = code;
    this.start();
  }

  startPeer(): void {
    const place = { endpoints: this.setup.api, namespace: this.namespace };
    this.#peer ??= worker({ ...place, workflows: [peer], activities: [upper], lease: "30s", warn: () => undefined });
  }

  start(code = this.#code): void {
    const { api, endpoint, command, cached } = this.setup;
    const isReference = code === "reference";
    const [program = "", ...words] = isReference ? reference : command;
    const env = {
      ...process.env,
      ...{ SLCT_ENDPOINTS: isReference ? api : endpoint, SLCT_NAMESPACE: this.namespace },
      ...{ STORY_CACHED: String(cached), STORY_CODE: isReference ? "old" : code, STORY_DIR: this.dir },
    };
    const child = spawn(program, words, { env, cwd: root, stdio: ["ignore", "pipe", "pipe"] });
    for (const output of [child.stdout, child.stderr]) output.on("data", (text) => (this.log += String(text)));
    this.#code = code;
    this.#program = { child, ended: once(child, "close") };
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.#program?.child.kill(signal);
    await this.#program?.ended;
    this.#program = undefined;
  }

  async close(): Promise<void> {
    await Promise.all([this.stop("SIGKILL"), this.#peer?.stop()]);
    rmSync(this.dir, { recursive: true, force: true });
  }
}
