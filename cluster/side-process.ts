/**
 * Makes system calls that may block for ever in a child process: those on a network file system, and `getaddrinfo`.
 *
 * Node.js makes such calls on the four threads of libuv, which the log and LevelDB need too. Nothing can interrupt a
 * thread, and the exit of a process waits for each one. A child process has its own threads, and can be killed.
 */
import { spawn, type ChildProcess } from "node:child_process";

export interface SideProcessOptions {
  /** What `ps` shows. */
  readonly title: string;
  /** At most half of the threads resolve names. */
  readonly threads: number;
}

/** A function of `node:fs/promises`, `lookup` of `node:dns/promises`, or a method of the open file with this number. */
export type Target = string | readonly [file: number, method: string];

interface Request {
  readonly id: number;
  readonly target: Target;
  readonly given: readonly unknown[];
}

interface Response {
  readonly id: number;
  readonly value?: unknown;
  readonly error?: { readonly message: string; readonly code: string | undefined };
}

interface Pending {
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: Error) => void;
  readonly secondsMax: number;
  seconds: number;
}

/** The `code` of the error of a call that has not ended in time, and of all others that were running then. */
export const hangCode = "EHANG";
/** The `code` of the error of a call whose process has ended, or could not begin. */
export const lostCode = "ELOST";

/** The process ends when it has had no call and no open file for so long. */
const idleSecondsMax = 60;
/** A process survives its kill while it waits for some drivers. With so many of these, no further one is started. */
const survivorsMax = 2;

export class SideProcess {
  readonly #options: SideProcessOptions;
  readonly #pending = new Map<number, Pending>();
  /** The open files. Each has the ID of the call that opened it, so no later process has that number. */
  readonly #files = new Set<number>();
  #child: ChildProcess | undefined;
  #ticker: NodeJS.Timeout | undefined;
  #idleSeconds = 0;
  #survivors = 0;
  #lastId = 0;

  /** The first call starts the process. */
  constructor(options: SideProcessOptions) {
    this.#options = options;
  }

  /**
   * @param secondsMax after this time the process is killed, which fails all its calls and closes its files
   * @throws Error with the `code` of the system, {@link hangCode} or {@link lostCode}
   */
  call(target: Target, given: readonly unknown[], secondsMax: number): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (typeof target !== "string" && !this.#files.has(target[0])) throw errorOf(lostCode, "the file was closed");
      const child = (this.#child ??= this.#start());
      const id = ++this.#lastId;
      if (typeof target !== "string" && target[1] === "close") this.#files.delete(target[0]);
      const open = (value: unknown) => {
        this.#files.add(id);
        resolve(value);
      };
      this.#pending.set(id, { resolve: target === "open" ? open : resolve, reject, secondsMax, seconds: 0 });
      this.#idleSeconds = 0;
      this.#ticker?.ref();
      child.send({ id, target, given } satisfies Request);
    });
  }

  #start(): ChildProcess {
    if (this.#survivors >= survivorsMax) throw errorOf(hangCode, "earlier calls still hang");
    const { title, threads } = this.#options;
    // These options would load the instrumentation or the debugger of the node a second time.
    const env = { ...process.env, NODE_OPTIONS: "", UV_THREADPOOL_SIZE: String(threads) };
    const child = spawn(process.execPath, ["--eval", `(${serve.toString()})()`, title], {
      env,
      stdio: ["ignore", "ignore", "ignore", "ipc"],
      serialization: "advanced",
      // The node still needs this process after Ctrl-C.
      detached: true,
      windowsHide: true,
    });
    const lose = (why: string) => child === this.#child && this.#end(errorOf(lostCode, `a child process ${why}`));
    child.on("error", (error) => lose(`has failed: ${error.message}`));
    child.on("exit", (code, signal) => lose(`has ended with ${signal ?? code}`));
    if (!child.connected) throw errorOf(lostCode, "a child process cannot start: too many open files");
    child.on("message", (response: Response) => this.#settle(response));
    child.unref();
    child.channel?.unref();
    this.#ticker = setInterval(() => this.#tick(), 1000);
    return child;
  }

  #settle({ id, value, error }: Response): void {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    if (this.#pending.size === 0) this.#ticker?.unref();
    if (error === undefined) pending?.resolve(value);
    else pending?.reject(errorOf(error.code, error.message));
  }

  /** Ticks are counted in place of time, so that a pause of this machine does not look like a hang. */
  #tick(): void {
    for (const pending of this.#pending.values())
      if (++pending.seconds > pending.secondsMax)
        return this.#end(errorOf(hangCode, `no response in ${pending.secondsMax} s`));
    if (this.#pending.size === 0 && this.#files.size === 0 && ++this.#idleSeconds > idleSecondsMax)
      this.#end(errorOf(lostCode, "the child process was idle"));
  }

  #end(error: Error): void {
    const child = this.#child;
    this.#child = undefined;
    clearInterval(this.#ticker);
    if (child?.pid !== undefined && child.kill("SIGKILL")) {
      this.#survivors++;
      child.once("exit", () => this.#survivors--);
    }
    for (const { reject } of this.#pending.values()) reject(error);
    this.#pending.clear();
    this.#files.clear();
  }
}

function errorOf(code: string | undefined, message: string): Error {
  return Object.assign(new Error(message), { code });
}

/** The program of the child. It gets only the text of this function, so it needs no file and no loader of modules. */
function serve(): void {
  type Functions = Record<string, (...given: readonly unknown[]) => Promise<unknown>>;
  const fs = process.getBuiltinModule("node:fs");
  const { lookup } = process.getBuiltinModule("node:dns/promises");
  const functions = { ...fs.promises, lookup } as unknown as Functions;
  const files = new Map<number, Functions>();
  const plain = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(plain);
    if (!(value instanceof fs.Stats || value instanceof fs.Dirent)) return value;
    const kinds = { isFile: value.isFile(), isDirectory: value.isDirectory(), isLink: value.isSymbolicLink() };
    return Object.assign(kinds, value);
  };
  const execute = async ({ id, target, given }: Request) => {
    if (typeof target === "string") {
      const value = await functions[target]?.(...given);
      if (target === "open") files.set(id, value as Functions);
      return target === "open" ? id : plain(value);
    }
    const [number, method] = target;
    const file = files.get(number);
    if (method === "close") files.delete(number);
    // The parent gives a length, so that no empty buffer is sent.
    return plain(await file?.[method]?.(...(method === "read" ? [Buffer.alloc(given[0] as number)] : given)));
  };
  process.title = process.argv[1] ?? "";
  // systemd sends this signal to all processes of a service, and the node has a last upload to make.
  process.on("SIGTERM", () => undefined);
  // An exit would wait for the threads that hang.
  process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
  process.on("message", (request: Request) => {
    const { id } = request;
    void execute(request)
      .then((value): Response => ({ id, value }))
      .catch(({ message, code }: NodeJS.ErrnoException): Response => ({ id, error: { message, code } }))
      .then((response) => process.send?.(response, () => undefined));
  });
}
