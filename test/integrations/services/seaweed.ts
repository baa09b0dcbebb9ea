/**
 * A real S3 server for a test: SeaweedFS on free loopback ports, with credentials and one bucket. Needs `weed`.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AwsClient } from "aws4fetch";
import { freePorts, loopback } from "../../../src/node/free-ports.ts";
import { waitFor } from "../../e2e/harness.ts";

const startMsMax = 55_000;
const parts = ["s3", "master", "volume", "filer"];
const portFlags = parts.flatMap((part) => [`-${part}.port`, `-${part}.port.grpc`]);

const newKeys = () => ({ accessKey: randomBytes(10).toString("hex"), secretKey: randomBytes(30).toString("base64") });

export class Seaweed {
  readonly bucket = "slct-test";
  /** The whole bucket. Add `/prefix` for a store of its own. */
  readonly url = `s3://${this.bucket}`;
  readonly endpoint: string;
  /** The endpoint, and credentials that may read, list, write and delete. They cannot create a bucket. */
  readonly env: Readonly<Record<string, string>>;
  /** The same, with credentials that may only read and list. */
  readonly readerEnv: Readonly<Record<string, string>>;
  readonly #dir = mkdtempSync(join(tmpdir(), "slct-seaweed-"));
  readonly #ports: readonly number[];
  readonly #admin = newKeys();
  #process: ChildProcess | undefined;
  readonly #killAtExit = () => this.#process?.kill("SIGKILL");

  private constructor(ports: readonly number[]) {
    this.#ports = ports;
    this.endpoint = `http://${loopback}:${ports[0]}`;
    const reader = newKeys();
    const writer = newKeys();
    this.env = this.#envOf(writer);
    this.readerEnv = this.#envOf(reader);
    const identities = [
      { name: "admin", credentials: [this.#admin], actions: ["Admin", "Read", "List", "Write"] },
      { name: "writer", credentials: [writer], actions: ["Read", "List", "Write"] },
      { name: "reader", credentials: [reader], actions: ["Read", "List"] },
    ];
    writeFileSync(join(this.#dir, "s3.json"), JSON.stringify({ identities }));
    process.once("exit", this.#killAtExit);
  }

  /** Resolves when the empty bucket accepts objects. That takes 17 s, in which the server mostly waits. */
  static async open(): Promise<Seaweed> {
    const seaweed = new Seaweed(await freePorts(portFlags.length, new Set()));
    try {
      await seaweed.start();
    } catch (error) {
      await seaweed.close();
      throw error;
    }
    return seaweed;
  }

  /** Starts the server again after `stop`, with the same ports and data. It takes as long as `open`. */
  async start(): Promise<void> {
    const logPath = join(this.#dir, "weed.log");
    const log = openSync(logPath, "w");
    const child = spawn("weed", this.#arguments(), { cwd: this.#dir, stdio: ["ignore", log, log] });
    closeSync(log);
    await once(child, "spawn");
    this.#process = child;
    try {
      await waitFor("SeaweedFS to accept objects", () => this.#isReady(child), startMsMax);
    } catch (cause) {
      throw new Error(`SeaweedFS did not start:\n${readFileSync(logPath, "utf8").slice(-3000)}`, { cause });
    }
  }

  /** Kills the server, so connections are refused. The data stays. */
  async stop(): Promise<void> {
    const child = this.#process;
    this.#process = undefined;
    if (child?.kill("SIGKILL")) await once(child, "exit");
  }

  /** Makes the server hang: it accepts connections and never responds. `thaw` ends that at once, unlike a new start. */
  freeze(): void {
    this.#process?.kill("SIGSTOP");
  }

  thaw(): void {
    this.#process?.kill("SIGCONT");
  }

  /** Stops the server and removes its data. */
  async close(): Promise<void> {
    await this.stop();
    process.off("exit", this.#killAtExit);
    rmSync(this.#dir, { recursive: true, force: true });
    // No flag moves these sockets, and a killed server leaves them.
    for (const [at, part] of parts.entries())
      rmSync(`/tmp/seaweedfs-${part}-grpc-${this.#ports[2 * at + 1]}.sock`, { force: true });
  }

  #envOf({ accessKey, secretKey }: ReturnType<typeof newKeys>): Record<string, string> {
    return {
      AWS_ENDPOINT_URL_S3: this.endpoint,
      AWS_ACCESS_KEY_ID: accessKey,
      AWS_SECRET_ACCESS_KEY: secretKey,
      AWS_SESSION_TOKEN: "",
      AWS_REGION: "us-east-1",
      AWS_EC2_METADATA_DISABLED: "true",
    };
  }

  #arguments(): string[] {
    return [
      ...["-logtostderr", "server", `-dir=${this.#dir}`, `-ip=${loopback}`, `-ip.bind=${loopback}`],
      ...portFlags.map((flag, at) => `${flag}=${this.#ports[at]}`),
      ...["-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=256"],
      ...["-volume.max=100", "-volume.minFreeSpace=0", "-filer", `-filer.localSocket=${join(this.#dir, "filer.sock")}`],
      ...["-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", `-s3.localSocket=${join(this.#dir, "s3.sock")}`],
      "-s3.domainName=s3.localhost",
    ];
  }

  /** Once the master has a volume, it holds back all writes until 15 s after its start. So only a second write tells. */
  async #isReady(child: ChildProcess): Promise<boolean> {
    if (child.exitCode !== null) throw new Error(`weed ended with ${child.exitCode}`);
    const { accessKey: accessKeyId, secretKey: secretAccessKey } = this.#admin;
    const client = new AwsClient({ accessKeyId, secretAccessKey, service: "s3", region: "us-east-1", retries: 0 });
    const ask = async (method: string, path: string, body: string | null = null) => {
      const signal = AbortSignal.timeout(startMsMax);
      const response = await client.fetch(`${this.endpoint}/${this.bucket}${path}`, { method, body, signal });
      await response.arrayBuffer();
      return response.ok;
    };
    try {
      const hasBucket = (await ask("HEAD", "")) || (await ask("PUT", ""));
      const write = () => ask("PUT", "/ready", "ready");
      return hasBucket && (await write()) && (await write()) && (await ask("DELETE", "/ready"));
    } catch {
      return false;
    }
  }
}
