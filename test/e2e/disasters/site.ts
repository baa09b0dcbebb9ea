/**
 * Machines with the settings of `slct init`, which a test starts, stops and wipes as an operator or an accident would.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { expect, onTestFinished } from "vitest";
import { freeRun } from "../../../src/node/free-ports.ts";
import { program, slct, type Ran } from "../cli/command.ts";
import { waitFor } from "../harness.ts";

export interface Running {
  readonly child: ChildProcess;
  readonly ended: Promise<unknown>;
  log: string;
}

const machinesMax = 4;

export class Site {
  readonly dir = mkdtempSync(join(tmpdir(), "slct-disaster-"));
  readonly #port: number;
  readonly #running = new Map<number, Running>();
  #clusterId = "";

  private constructor(port: number) {
    this.#port = port;
  }

  /** Writes the settings of n1, n2 and n3. Everything is removed at the end of the test. */
  static async open(): Promise<Site> {
    const site = new Site(await freeRun(2 * machinesMax + 1));
    onTestFinished(async () => {
      await site.stop(...site.#running.keys());
      rmSync(site.dir, { recursive: true, force: true });
    });
    await site.init("prod");
    return site;
  }

  /** From now on the machines have the settings of a new cluster, and new directories. */
  async init(clusterId: string): Promise<void> {
    this.#clusterId = clusterId;
    await this.ok("init", ...[1, 2, 3].map((n) => this.machine(n)), "--cluster-id", clusterId, "--out", this.path());
  }

  path(...names: string[]): string {
    return join(this.dir, this.#clusterId, ...names);
  }

  data(n: number): string {
    return this.path(`n${n}`, "data");
  }

  api(n: number): string {
    return `http://127.0.0.1:${this.#port + n}`;
  }

  machine(n: number): string {
    return `n${n}=127.0.0.1:${this.#port + machinesMax + n}=${this.api(n)}`;
  }

  start(n: number, ...flags: string[]): Running {
    const own = (name: string) => this.path(`n${n}`, name);
    const files = ["--data-dir", this.data(n), "--tokens-file", own("tokens"), "--peer-key-file", own("peer-keys")];
    const env = parseEnv(readFileSync(own("slct.env"), "utf8"));
    const child = spawn(process.execPath, [program, ...files, ...flags], { env, stdio: ["ignore", "ignore", "pipe"] });
    const running = { child, log: "", ended: once(child, "close").then(([code]: unknown[]) => code) };
    child.stderr.on("data", (piece: Buffer) => (running.log += piece.toString()));
    this.#running.set(n, running);
    return running;
  }

  /** Starts these nodes, and waits until they serve. */
  async serve(ns: readonly number[], ...flags: string[]): Promise<void> {
    for (const n of ns) this.start(n, ...flags);
    for (const n of ns) await waitFor(`n${n} to serve`, async () => (await this.ask(n, "/readyz")) === 200);
  }

  /** As after a loss of power. */
  async stop(...ns: number[]): Promise<void> {
    const stopping = ns.flatMap((n) => this.#running.get(n) ?? []);
    for (const n of ns) this.#running.delete(n);
    for (const { child } of stopping) child.kill("SIGKILL");
    await Promise.all(stopping.map(({ ended }) => ended));
  }

  async loseDisks(...ns: number[]): Promise<void> {
    await this.stop(...ns);
    for (const n of ns) rmSync(this.data(n), { recursive: true });
  }

  /** Runs the command, with the nodes that run as its endpoints. */
  async slct(...args: string[]): Promise<Ran> {
    const endpoints = [...this.#running.keys()].map((n) => this.api(n)).join();
    return slct(endpoints, endpoints === "" ? args : ["--token-file", this.path("admin.token"), ...args]);
  }

  async ok(...args: string[]): Promise<Ran> {
    const ran = await this.slct(...args);
    expect(ran.code, `slct ${args.join(" ")}\n${ran.out}${ran.err}`).toBe(0);
    return ran;
  }

  async restore(file: string, ...ns: number[]): Promise<void> {
    const own = (n: number) => ["--settings", this.path(`n${n}`, "slct.env"), "--data-dir", this.data(n)];
    await Promise.all(ns.map((n) => this.ok("restore", "--from", file, ...own(n))));
  }

  /** The status of the response; 0 if there is none. */
  async ask(n: number, path: string, init: RequestInit = {}): Promise<number> {
    const authorization = `Bearer ${readFileSync(this.path("admin.token"), "utf8").trim()}`;
    const headers = { authorization, "content-type": "application/json", ...(init.headers as object) };
    const response = await fetch(`${this.api(n)}${path}`, { ...init, headers }).catch(() => undefined);
    await response?.body?.cancel();
    return response?.status ?? 0;
  }

  put(n: number, id: string): Promise<number> {
    return this.ask(n, `/state/${id}`, { method: "PUT", body: '{"Data":1}', headers: { "request-id": id } });
  }

  /** Repeats the write until it is acknowledged. */
  async write(n: number, id: string): Promise<void> {
    await waitFor(`the write of ${id}`, async () => (await this.put(n, id)) === 201);
  }

  /** Repeats the read while there is no leader. */
  async has(n: number, id: string): Promise<boolean> {
    const status = await waitFor(`the read of ${id}`, async () => {
      const found = await this.ask(n, `/state/${id}`);
      return (found === 200 || found === 404) && found;
    });
    return status === 200;
  }

  /** Waits until `slct status` at node `n` prints this, and returns all that it prints. */
  status(n: number, wanted: RegExp): Promise<string> {
    return waitFor(`the status ${wanted}`, async () => {
      const { out } = await this.slct("status", "-e", this.api(n));
      return wanted.test(out) && out;
    });
  }
}
