/**
 * The process that runs workers.py. Calls to it block, so that neither virtual time nor the order of events depends on its speed.
 */
import { execFileSync, spawn } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const chunkBytes = 64 * 1024;
const lineFeed = 10;

export class Interpreter {
  readonly #calls: number;
  readonly #replies: number;
  readonly #chunk = Buffer.alloc(chunkBytes);
  #workers = 0;

  /** @param program Python 3.11 or newer, with httpx */
  constructor(program: string, projectDir: string) {
    const env = { ...process.env, PYTHONPATH: join(projectDir, "python"), PYTHONDONTWRITEBYTECODE: "1" };
    const cwd = join(projectDir, "tools/ledger/python");
    // Opening a named pipe blocks until its other end is open, so a Python that cannot start has to fail before that.
    execFileSync(program, ["-c", "import workers"], { env, cwd });
    const folder = mkdtempSync(join(tmpdir(), "slct-ledger-"));
    const calls = join(folder, "calls");
    const replies = join(folder, "replies");
    execFileSync("mkfifo", [calls, replies]);
    spawn(program, ["workers.py", calls, replies], { env, cwd, stdio: ["ignore", "inherit", "inherit"] }).unref();
    this.#calls = openSync(calls, "w");
    this.#replies = openSync(replies, "r");
    rmSync(folder, { recursive: true });
  }

  /** A number that no other worker of this process has. */
  nextWorker(): number {
    return ++this.#workers;
  }

  call<Reply>(body: object): Reply {
    writeFileSync(this.#calls, `${JSON.stringify(body)}\n`);
    const parts: Buffer[] = [];
    while (parts.at(-1)?.at(-1) !== lineFeed) {
      const length = readSync(this.#replies, this.#chunk);
      if (length === 0) throw new Error("The Python of the ledger has ended. Its error is above.");
      parts.push(Buffer.from(this.#chunk.subarray(0, length)));
    }
    return JSON.parse(Buffer.concat(parts).toString()) as Reply;
  }

  /** The process ends when it has no further calls to read. */
  close(): void {
    closeSync(this.#calls);
    closeSync(this.#replies);
  }
}
