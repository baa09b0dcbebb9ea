/**
 * Lets a busy node take many new connections in a short time: those of a new worker, or all clients of a node that has failed.
 *
 * Node.js accepts one connection for each handle of a port in each turn of its event loop (since libuv 1.45), and the turns of a
 * busy node are long. So when connections begin to queue, this gets further handles of the same socket. Node.js makes those only
 * for another process: a helper sends the handle back several times, and ends.
 */
import { spawn, type ChildProcess, type SendHandle } from "node:child_process";
import { createServer, type Server } from "node:net";

/** Connections that can be accepted in one turn. */
export const handlesMax = 16;
/** If every turn has accepted a connection for so many turns and so long, they queue. */
const queue = { turns: 4, ms: 100 } as const;
const helperSource = `process.on("message", (count, handle) => { while (count-- > 0) process.send("copy", handle); })`;

/** Members that every server has at run time. A whole server cannot be sent: the helper would accept connections itself. */
interface Inner {
  readonly _handle: SendHandle;
  readonly allowHalfOpen: boolean;
}

export class Acceptors {
  readonly #server: Server & Inner;
  readonly #onError: (error: unknown) => void;
  readonly #copies: Server[] = [];
  #helper: ChildProcess | undefined;
  #accepted = 0;
  #isClosed = false;

  /** @param onError is told if there will be no further handles */
  constructor(server: Server, onError: (error: unknown) => void) {
    this.#server = server as Server & Inner;
    this.#onError = onError;
    // The limit is that of libuv for Unix.
    if (process.platform !== "win32") server.on("connection", this.#count);
  }

  /** To be called when the server is closed. Resolves when the connections that came through further handles have ended. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#helper?.kill("SIGKILL");
    await Promise.all(this.#copies.map((copy) => new Promise((resolve) => copy.close(resolve))));
  }

  readonly #count = (): void => {
    if (++this.#accepted > 1) return;
    const beganMs = performance.now();
    const afterTurn = (before: number) => {
      if (this.#accepted === before || this.#isClosed) this.#accepted = 0;
      else if (this.#accepted >= queue.turns && performance.now() - beganMs >= queue.ms) this.#copy();
      else setImmediate(afterTurn, this.#accepted);
    };
    setImmediate(afterTurn, 0);
  };

  #copy(): void {
    this.#server.off("connection", this.#count);
    try {
      // Only what Node.js may need to start: no secrets, and no loaders or tracers of NODE_OPTIONS.
      const env = { LD_LIBRARY_PATH: process.env["LD_LIBRARY_PATH"] };
      const helper = spawn(process.execPath, ["-e", helperSource], {
        env,
        stdio: ["ignore", "ignore", "ignore", "ipc"],
      });
      this.#helper = helper.on("error", this.#onError).on("message", (_, handle) => this.#listen(handle));
      helper.once("spawn", () => this.#isClosed || helper.send(handlesMax - 1, this.#server._handle));
      helper.once("exit", (code, signal) => {
        if (!this.#isClosed && this.#copies.length === 0)
          this.#onError(new Error(`its helper ended: ${code ?? signal}`));
      });
    } catch (error) {
      this.#onError(error);
    }
  }

  #listen(handle: SendHandle): void {
    if (handle === undefined) return;
    if (this.#isClosed) return void (handle as Server).close();
    const server = this.#server;
    const copy = createServer({ allowHalfOpen: server.allowHalfOpen, noDelay: true });
    copy.on("connection", (socket) => server.emit("connection", socket)).on("error", this.#onError);
    if (this.#copies.push(copy.listen(handle)) === handlesMax - 1) this.#helper?.kill("SIGKILL");
  }
}
