/**
 * One test cluster behind a port of 127.0.0.1, with a host and the routes of docs/api/testing.md. Start reading here.
 */
import { once } from "node:events";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { Router, type Request } from "express";
import { pino } from "pino";
import { defaultLimits } from "../../../api/rules.ts";
import type { SessionHost } from "../../../api/sessions/host.ts";
import { Sessions } from "../../../api/sessions/sessions.ts";
import { SlctError } from "../../../protocol/errors.ts";
import { workerHeader } from "../../../sdk/client/http/request.ts";
import type { Connect } from "../../host/worker/session/connect.ts";
import { Host } from "../../host/worker/host.ts";
import { createTestCluster, type TestCluster } from "../test-cluster.ts";
import { directHost } from "../../host/direct.ts";
import { createHostServer } from "../../host/server.ts";
import { readBody, type Bodies } from "./bodies.ts";
import { Exploration } from "./exploration.ts";
import { Gateway } from "./gateway.ts";

/** A debugger can stop a worker together with its heartbeats. */
const silenceMs = 86_400_000;
const hostLimits = { sessionsMax: 1000, heldBytesMax: 2 ** 28, bodyBytesMax: defaultLimits.bodyBytesMax, silenceMs };
const logger = pino({ level: "error" }, process.stderr);

export class TestServer {
  readonly #cluster: TestCluster;
  readonly #gateway: Gateway;
  readonly #host: Host;
  readonly #server: Server;
  readonly #children = new Set<TestServer>();
  /** The last session of each worker. */
  readonly #largeValues: boolean;
  #exploration: Exploration | undefined;
  #waitedAtMs = 0;

  constructor(options: Bodies["clusters"] = {}) {
    this.#largeValues = options.LargeValues ?? false;
    this.#cluster = createTestCluster({ seed: options.Seed ?? 1, largeValues: this.#largeValues, isRemote: true });
    this.#gateway = new Gateway(this.#cluster);
    this.#host = new Host({ id: "test", connect: connectTo(this.#cluster), ...hostLimits });
    const sessions = new Sessions(this.#hostOfLiving(), defaultLimits);
    this.#server = createHostServer({ sessions, limits: defaultLimits, logger, routes: this.#routes() });
  }

  /** @returns its URL */
  async listen(port: number): Promise<string> {
    await once(this.#server.listen(port, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Closes this cluster, and all clusters that were made through it. */
  async close(): Promise<void> {
    this.#exploration?.abandon();
    for (const { caller } of this.#host.sessions) this.#kill(caller.worker);
    this.#server.close().closeAllConnections();
    await Promise.all([this.#cluster, ...this.#children].map((one) => one.close()));
  }

  #routes(): Router {
    const router = Router({ caseSensitive: true, strict: true });
    const post = <Name extends keyof Bodies>(name: Name, respond: (body: Bodies[Name]) => object | Promise<object>) =>
      router.post(
        `/test/${name}`,
        async (req: Request, res) => void res.json(await respond(await readBody(name, req))),
      );
    post("clusters", (body) => this.#addChild(body));
    post("advance", async ({ For = 0 }) => ({ Now: await this.#gateway.advance(For) }));
    post("waited", ({ RealMs }) => ({ Moves: this.#addRealTime(RealMs ?? Infinity) }));
    post("value-store", ({ Down }) => {
      this.#setValueStore(Down);
      return {};
    });
    post("kill", ({ Worker }) => {
      this.#kill(Worker);
      return {};
    });
    post("explore", (body) => this.#explore(body));
    post("explore/next", (verdict) => {
      if (this.#exploration?.isPlaying) return this.#exploration.next(verdict);
      throw new SlctError("not_found", "No exploration waits for the end of a play. Begin one: POST /test/explore.");
    });
    router.post("/test/close", (_req, res) => void res.once("close", () => void this.close()).json({}));
    return router.use((req, res) => this.#gateway.pass(req, res));
  }

  async #addChild(options: Bodies["clusters"]): Promise<object> {
    const child = new TestServer(options);
    this.#children.add(child);
    child.#server.once("close", () => this.#children.delete(child));
    return { URL: await child.listen(0) };
  }

  /** @returns whether virtual time has moved since the last call, or can move now */
  #addRealTime(ms: number): boolean {
    const { cluster } = this.#gateway;
    const hasMoved = cluster.time.now() !== this.#waitedAtMs;
    this.#waitedAtMs = cluster.time.now();
    return cluster.addRealTime(ms) || hasMoved;
  }

  #setValueStore(isDown: boolean): void {
    if (!this.#largeValues)
      throw new SlctError("not_found", "This cluster has no store. Make one with LargeValues: POST /test/clusters.");
    this.#gateway.cluster.setValueStore(isDown ? "down" : "up");
  }

  #kill(worker: string): void {
    for (const session of this.#host.sessions)
      if (session.caller.worker === worker) session.end({ code: "closed", reason: "The test has killed the worker." });
    this.#gateway.kill(worker);
  }

  #explore(body: Bodies["explore"]): Promise<object> {
    if (this.#exploration?.isOver === false) throw new SlctError("busy", "This cluster is in an exploration.");
    const definitionsOf = (worker: string) => {
      const session = this.#host.sessions.find((one) => one.caller.worker === worker && one.kind === "workflows");
      if (session === undefined) throw new SlctError("not_found", `The worker ${worker} has no session here.`);
      return session.definitions;
    };
    const stage = {
      definitionsOf,
      connectTo,
      host: this.#host,
      gateway: this.#gateway,
      largeValues: this.#largeValues,
    };
    this.#exploration = new Exploration(body, stage);
    return this.#exploration.first;
  }

  #hostOfLiving(): SessionHost {
    const host = directHost(this.#host);
    const open: SessionHost["open"] = async (opener, body, outlet) => {
      this.#gateway.checkAlive(opener.worker);
      return host.open(opener, body, outlet);
    };
    return { ...host, open };
  }
}

function connectTo(cluster: TestCluster): Connect {
  return ({ worker }, namespace) => {
    const clock = cluster.newWorkerClock();
    return {
      client: cluster.newClient({ token: "", namespace, headers: { "slct-worker": workerHeader(worker) } }),
      clock,
      // Time stands still during a step, so after any delay the step would never learn of a cancellation.
      newsAfter: 0,
      watch: (driver) => {
        const guest = {
          get running() {
            return clock.awaited(driver.running);
          },
        };
        cluster.guests.add(guest);
        return () => void cluster.guests.delete(guest);
      },
    };
  };
}
