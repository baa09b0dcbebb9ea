/**
 * Reads a token from a file, and again when it may have changed. It compares the content and keeps no watcher, so any
 * way to replace the file works, and a client needs no `close`.
 */
import { SlctError } from "../../values/errors.ts";

/** The file is read at most this often, unless a node has refused its token. */
const readEveryMs = 1000;
/** Nodes read their tokens every second, and may get a new one a little later than this client. */
const newMs = 10_000;
const bytesMax = 64 * 1024;

const { process } = globalThis as { process?: Partial<typeof globalThis.process> };

export class TokenFile {
  /** Undefined for a pipe, which can be read only once. */
  readonly path: string | undefined;
  readonly #name: string;
  #token: string;
  /** Why the last read has given no token. The earlier token then stays. */
  #problem: string | undefined;
  #readMs = Date.now();
  #changedMs = -Infinity;

  /** @throws SlctError `bad_request` if the file has no token */
  constructor(name: string) {
    const found = read(name);
    if ("problem" in found) throw new SlctError("bad_request", `The token file ${name} ${found.problem}`);
    this.#name = name;
    this.#token = found.token;
    this.path = found.isFile ? process?.getBuiltinModule?.("node:path").resolve(name) : undefined;
  }

  get token(): string {
    if (Math.abs(Date.now() - this.#readMs) >= readEveryMs) this.readAgain();
    return this.#token;
  }

  /** Whether a node may refuse the token only because it does not know it yet. */
  get isNew(): boolean {
    return Date.now() - this.#changedMs < newMs;
  }

  /** A sentence for the error of a refused token. */
  get origin(): string {
    if (this.#problem === undefined) return `The token is from ${this.#name}.`;
    return `The token is an earlier one, because ${this.#name} ${this.#problem}`;
  }

  readAgain(): string {
    this.#readMs = Date.now();
    const found = this.path === undefined ? { token: this.#token } : read(this.path);
    this.#problem = "problem" in found ? found.problem : undefined;
    if ("token" in found && found.token !== this.#token) {
      this.#token = found.token;
      this.#changedMs = this.#readMs;
    }
    return this.#token;
  }
}

/** The token is the first line, because `slct token new` also prints the line for the nodes. */
function read(path: string): { readonly token: string; readonly isFile: boolean } | { readonly problem: string } {
  const fs = process?.getBuiltinModule?.("node:fs");
  if (fs === undefined) return { problem: "cannot be read, because this runtime has no files. Give `token` instead" };
  try {
    const stats = fs.statSync(path);
    if (stats.size > bytesMax) return { problem: `has more than ${bytesMax} bytes` };
    const text = new TextDecoder().decode(fs.readFileSync(path));
    const token = (text.trim().split(/[\r\n]/)[0] ?? "").trim();
    if (token === "") return { problem: "is empty" };
    if (/[\0\uFFFD]/.test(token)) return { problem: "is not UTF-8" };
    if (!/^[!-~]+$/.test(token)) return { problem: "has a space or another invalid character in its first line" };
    return { token, isFile: stats.isFile() };
  } catch (error) {
    return { problem: `cannot be read: ${(error as Error).message}` };
  }
}
