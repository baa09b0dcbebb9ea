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
import { hashOf } from "../../../api/access/tokens.js";
import { openCluster } from "../../../src/cli/local/cluster-file.js";
import { freeRun } from "../../../src/cli/local/free-ports.js";
import { mainFile } from "../../../src/cli/local/node-process.js";
import { builtFile, projectDir } from "../../../src/cli/local/project.js";
import { ProcessCluster } from "../harness.js";
import type { Command } from "./customer.js";
import { namespace } from "./shop.js";

export type Version = "0.2.0" | "0.3.0" | "0.4.0" | "today";

export interface SiteOptions {
  /** Nodes can go back to a release only while the cluster has a version that it knows. Default: 2. */
  readonly clusterVersionMax?: number;
  /** The programs also use support.ts, which needs 0.3.0 and a Python worker. */
  readonly hasSupport?: boolean;
  /** The programs also use payments.ts, which needs 0.4.0. The nodes keep large values and a continuous backup in a store. */
  readonly hasPayments?: boolean;
}

export interface Program {
  /** @throws Error with the output of the program, if it has ended */
  ask(command: Command): Promise<void>;
  stop(): Promise<void>;
}

const run = promisify(execFile);
const mainOf = (version: Version) =>
  version === "today" ? mainFile : join(projectDir, "test/released", version, "build/src/main.js");

export class Site {
  readonly cluster: ProcessCluster;
  readonly #children: ChildProcess[] = [];
  readonly #options: SiteOptions;
  #flags: readonly string[] = [];
  /** What the workers and customers have written to stderr. */
  output = "";

  private constructor(cluster: ProcessCluster, options: SiteOptions) {
    this.cluster = cluster;
    this.#options = options;
  }

  /** No node runs yet. From now on, `fetch` of this process trusts the nodes, and its token is that of an admin. */
  static async open(options: SiteOptions = {}): Promise<Site> {
    const site = new Site(
      ProcessCluster.over(mkdtempSync(join(tmpdir(), "slct-rolling-")), await freeRun(3), 3),
      options,
    );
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

  startNode(id: string, version: Version): Promise<void> {
    const limit = version === "today" ? ["--cluster-version-max", `${this.#options.clusterVersionMax ?? 2}`] : [];
    return this.cluster.startBuild(id, mainOf(version), [...this.#flags, ...limit]);
  }

  /** Runs the command of a release. @throws Error unless its exit code is 0 */
  async slct(version: Version, ...args: readonly string[]): Promise<string> {
    const env = { ...this.#env, SLCT_ENDPOINTS: this.endpoints.join() };
    return (await run(process.execPath, [mainOf(version), ...args], { env, maxBuffer: Infinity })).stdout;
  }

  /** Its token allows only the namespace of the shop. */
  async start(role: "worker" | "limited" | "customer", version: Version): Promise<Program> {
    const args = [role, version, this.cluster.dir, ...this.endpoints];
    const { hasSupport, hasPayments } = this.#options;
    const parts = { HAS_SUPPORT: hasSupport ? "yes" : "", HAS_PAYMENTS: hasPayments ? "yes" : "" };
    const env = { ...this.#env, ...parts, SLCT_TOKEN: "shop-token" };
    const child = fork(builtFile("test/e2e/released/shop-program.js"), args, { env, execArgv: [], silent: true });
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
  startPython(version: Exclude<Version, "0.2.0">, program = "support.py"): Pick<Program, "stop"> {
    const path = version === "today" ? "python" : `test/released/${version}/build/python.zip`;
    const env = {
      ...this.#env,
      SLCT_TOKEN: "shop-token",
      SLCT_NAMESPACE: namespace,
      PYTHONPATH: join(projectDir, path),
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
      ...(this.#options.hasPayments ? ["--backup-to", this.store, "--values-to", this.store] : []),
    ];
    vi.stubEnv("SLCT_TOKEN", "ops-token");
    setGlobalDispatcher(new Agent({ connect: { ca: readFileSync(this.file("tls-cert")) } }));
  }
}
