/** Three nodes with tokens, HTTPS and encrypted links, and the programs of shop.ts. Each process has its own release. */
import { execFile, fork, spawn, type ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { Agent, setGlobalDispatcher } from "undici";
import { expect, vi } from "vitest";
import { hashOf } from "../../../api/access/tokens.ts";
import { openCluster } from "../../../src/cli/local/cluster-file.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { ProcessCluster } from "../../e2e/harness.ts";
import { mainOf, pythonPathOf, type Version } from "./builds.ts";
import type { Command } from "./customer.ts";
import { namespace } from "./shop.ts";

export interface Program {
  /** @throws Error with the output of the program, if it has ended */
  ask(command: Command): Promise<void>;
  stop(): Promise<void>;
}

const run = promisify(execFile);

export class Site {
  readonly cluster: ProcessCluster;
  readonly #children: ChildProcess[] = [];
  #flags: readonly string[] = [];
  /** What the workers and customers have written to stderr. */
  output = "";

  private constructor(cluster: ProcessCluster) {
    this.cluster = cluster;
  }

  /** No node runs yet. From now on, `fetch` of this process trusts the nodes, and its token is that of an admin. */
  static async open(): Promise<Site> {
    const site = new Site(ProcessCluster.over(mkdtempSync(join(tmpdir(), "slct-rolling-")), await freeRun(3), 3));
    await site.#configure();
    return site;
  }

  get endpoints(): string[] {
    return this.cluster.ids.map((id) => this.cluster.member(id).api);
  }

  /** The URL of the folder for the continuous backup and the large values. */
  get store(): string {
    return `file:${this.file("store")}`;
  }

  file(name: string): string {
    return join(this.cluster.dir, name);
  }

  startNode(id: string, version: Version, flags: readonly string[] = []): Promise<void> {
    return this.cluster.startBuild(id, mainOf(version), [...this.#flags, ...flags]);
  }

  /** Runs the command of a release. @throws Error unless its exit code is 0 */
  async slct(version: Version, ...args: readonly string[]): Promise<string> {
    const env = { ...this.#env, SLCT_ENDPOINTS: this.endpoints.join() };
    return (await run(process.execPath, [mainOf(version), ...args], { env, maxBuffer: Infinity })).stdout;
  }

  /** Its token allows only the namespace of the shop. */
  async start(role: "worker" | "customer", version: Version): Promise<Program> {
    const args = [role, version, this.cluster.dir, ...this.endpoints];
    const env = { ...this.#env, SLCT_TOKEN: "shop-token" };
    const child = fork(join(import.meta.dirname, "shop-program.ts"), args, { env, execArgv: [], silent: true });
    this.#children.push(child);
    child.stderr?.on("data", (text) => (this.output += `${role} of ${version}: ${String(text)}`));
    const ended = once(child, "close");
    const fail = () => Promise.reject(new Error(`a ${role} of ${version} has ended`));
    const respond = async () => void (await Promise.race([once(child, "message"), ended.then(fail)]));
    await respond();
    return {
      ask: (command) => (child.send(command, () => undefined), respond()),
      stop: async () => (child.kill(), expect(await ended).toEqual([0, null])),
    };
  }

  /** Starts a Python worker with the Python package of a release. */
  startPython(version: Version, program: string): Pick<Program, "stop"> {
    const env = {
      ...this.#env,
      SLCT_TOKEN: "shop-token",
      SLCT_NAMESPACE: namespace,
      PYTHONPATH: pythonPathOf(version),
    };
    const args = [join(import.meta.dirname, program), this.cluster.dir, ...this.endpoints];
    const child = spawn("python3.11", args, { env, stdio: ["ignore", "ignore", "pipe"] });
    this.#children.push(child);
    child.stderr.on("data", (text) => (this.output += `Python worker of ${version}: ${String(text)}`));
    const ended = once(child, "close");
    return { stop: async () => (child.kill(), expect(await ended).toEqual([0, null])) };
  }

  close(): Promise<void> {
    for (const child of this.#children) child.kill("SIGKILL");
    return this.cluster.close();
  }

  get #env() {
    return { ...process.env, NODE_EXTRA_CA_CERTS: this.file("tls-cert") };
  }

  async #configure(): Promise<void> {
    const file = await openCluster(this.cluster.dir, { nodes: 3, port: this.cluster.port });
    const members = file.members.map((member) => ({ ...member, scheme: "https" }));
    writeFileSync(this.file("cluster.json"), JSON.stringify({ ...file, members }));
    await run("openssl", [
      ...["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "90"],
      ...["-subj", "/CN=slct", "-addext", "subjectAltName=IP:127.0.0.1"],
      ...["-keyout", this.file("tls-key"), "-out", this.file("tls-cert")],
    ]);
    const tokens = `ops admin ${hashOf("ops-token")}\nshop write ${namespace}: ${hashOf("shop-token")}\n`;
    writeFileSync(this.file("tokens-file"), tokens, { mode: 0o600 });
    writeFileSync(this.file("peer-key-file"), randomBytes(32).toString("hex"), { mode: 0o600 });
    this.#flags = [
      ...["tls-key", "tls-cert", "tokens-file", "peer-key-file"].flatMap((name) => [`--${name}`, this.file(name)]),
      ...["--peer-tls", "require", "--drain-ms", "0", "--election-timeout-ms", "1500"],
      ...["--backup-to", this.store, "--values-to", this.store],
    ];
    vi.stubEnv("SLCT_TOKEN", "ops-token");
    setGlobalDispatcher(new Agent({ connect: { ca: readFileSync(this.file("tls-cert")) } }));
  }
}
