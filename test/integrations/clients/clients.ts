/**
 * HTTP clients that people use, each with its own defaults.
 */
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import axios from "axios";
import got from "got";
import ky from "ky";
import { request } from "undici";

export interface TestResponse {
  readonly status: number;
  readonly text: string;
}

export type Ask = (method: string, url: string, body?: string) => Promise<TestResponse>;

const run = promisify(execFile);
const here = import.meta.dirname;
const json = { "content-type": "application/json" };

/** A program prints the status and the response. */
const program =
  (command: string, ...first: readonly string[]): Ask =>
  async (method, url, body) => {
    const { stdout } = await run(command, [...first, method, url, ...(body === undefined ? [] : [body])]);
    return { status: Number(stdout.slice(0, 3)), text: stdout.slice(4) };
  };

const given = (body: string | undefined) => (body === undefined ? {} : { body, headers: json });

/** By name, with the command that it needs. */
export const clients: readonly { readonly name: string; readonly needs?: string; readonly ask: Ask }[] = [
  {
    name: "fetch",
    ask: async (method, url, body) => {
      const response = await fetch(url, { method, ...given(body) });
      return { status: response.status, text: await response.text() };
    },
  },
  {
    name: "undici",
    ask: async (method, url, body) => {
      const response = await request(url, { method, ...given(body) });
      return { status: response.statusCode, text: await response.body.text() };
    },
  },
  {
    name: "axios",
    ask: async (method, url, data) => {
      const options = { method, url, headers: json, responseType: "text", transformResponse: String } as const;
      const response = await axios.request<string>({ ...options, ...(data !== undefined && { data }) });
      return { status: response.status, text: response.data };
    },
  },
  {
    name: "got",
    ask: async (method, url, body) => {
      const response = await got(url, { method, ...given(body) });
      return { status: response.statusCode, text: response.body };
    },
  },
  {
    name: "ky",
    ask: async (method, url, body) => {
      const response = await ky(url, { method, ...given(body) });
      return { status: response.status, text: await response.text() };
    },
  },
  {
    name: "curl",
    needs: "curl",
    ask: async (method, url, body) => {
      const data = body === undefined ? [] : ["-H", "content-type:application/json", "-d", body];
      const { stdout } = await run("curl", ["-sS", "-X", method, url, "-w", "\n%{http_code}", ...data]);
      const end = stdout.lastIndexOf("\n");
      return { status: Number(stdout.slice(end + 1)), text: stdout.slice(0, end) };
    },
  },
  {
    name: "wget",
    needs: "wget",
    ask: async (method, url, body) => {
      const data = body === undefined ? [] : ["--header=content-type:application/json", `--body-data=${body}`];
      const { stdout, stderr } = await run("wget", ["-S", "-O-", `--method=${method}`, ...data, url]);
      return { status: Number(/HTTP\/1\.1 (\d+)/.exec(stderr)?.[1]), text: stdout };
    },
  },
  { name: "Python's urllib", needs: "python3", ask: program("python3", join(here, "ask.py")) },
  {
    name: "Java's HttpClient",
    needs: "javac",
    ask: async (...request) => program("java", "-cp", await (classes ??= compiled()), "Ask")(...request),
  },
  { name: "Go's net/http", needs: "go", ask: program("go", "run", join(here, "ask.go")) },
];

/** The folder with the compiled program. Java takes seconds to compile it. */
let classes: Promise<string> | undefined;
function compiled(): Promise<string> {
  const dir = join(tmpdir(), `slct-clients-${process.pid}`);
  process.once("exit", () => rmSync(dir, { recursive: true, force: true }));
  return run("javac", ["-d", dir, join(here, "Ask.java")]).then(() => dir);
}
