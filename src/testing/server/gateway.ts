/**
 * Passes the requests of the API from a port to a cluster in memory. For those of a test it also moves the time.
 */
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import type { Request, Response as Outgoing } from "express";
import { workerOf } from "../../../api/wire/query.ts";
import { SlctError } from "../../../protocol/errors.ts";
import type { TaskOut } from "../../../protocol/http/runs.ts";
import type { TestCluster } from "../test-cluster.ts";
import { Timekeeper } from "./timekeeper.ts";

/** These headers are not passed on, because they describe one connection, or the page guard has checked them. */
const ownHeaders: ReadonlySet<string> = new Set(
  "connection keep-alive transfer-encoding content-length expect host origin".split(" "),
);
/** The API does not divide a wait of this length. */
const legMs = 30_000;
const pollPath = /^\/queue\/[^/]+\/poll$/;
const taskPath = /^\/run\/.+\/(complete|fail|release|heartbeat)$/;

interface Passage {
  readonly req: Request;
  readonly res: Outgoing;
  readonly worker: string;
  readonly body: Buffer;
  readonly life: AbortController;
}

export class Gateway {
  readonly #home: Timekeeper;
  readonly #pollers = new Pollers();
  readonly #open = new Set<Passage>();
  readonly #killed = new Set<string>();
  #keeper: Timekeeper;

  constructor(cluster: TestCluster) {
    this.#keeper = this.#home = new Timekeeper(cluster);
    cluster.guests.add(this.#pollers);
  }

  /** The cluster that gets the requests now. */
  get cluster(): TestCluster {
    return this.#keeper.cluster;
  }

  advance(ms: number): Promise<number> {
    return this.#keeper.advance(ms);
  }

  /** Requests go to this cluster from now on, or without one to the first again. Open polls end without tasks. */
  turnTo(cluster?: TestCluster): void {
    this.#keeper = cluster ? new Timekeeper(cluster) : this.#home;
    cluster?.guests.add(this.#pollers);
    for (const { req, worker, life } of this.#open) {
      if (pollPath.test(req.path)) this.#pollers.got(worker, req.path, []);
      life.abort();
    }
  }

  kill(worker: string): void {
    this.#killed.add(worker);
    this.#pollers.forget(worker);
    for (const one of this.#open) if (one.worker === worker) one.life.abort();
  }

  /** @throws SlctError `forbidden` */
  checkAlive(worker: string): void {
    if (this.#killed.has(worker)) throw new SlctError("forbidden", `The test has killed the worker ${worker}.`);
  }

  async pass(req: Request, res: Outgoing): Promise<void> {
    const body = await buffer(req);
    const waitMs = waitMsOf(req);
    const passage = { req, res, body, worker: workerOf(req), life: new AbortController() };
    this.checkAlive(passage.worker);
    this.#open.add(passage);
    res.once("close", () => res.writableFinished || passage.life.abort());
    try {
      if (waitMs !== undefined) await this.#ofTest(passage, waitMs);
      else if (pollPath.test(req.path)) await this.#poll(passage);
      else await this.#plain(passage);
    } catch (error) {
      if (!passage.life.signal.aborted) throw error;
      res.destroy();
    } finally {
      this.#open.delete(passage);
    }
  }

  async #ofTest(passage: Passage, waitMs: number): Promise<void> {
    const { req, res, life } = passage;
    const keeper = this.#keeper;
    const { time } = keeper.cluster;
    const url = new URL(req.url, "http://memory");
    // The wait lasts longer all the same, because only the timekeeper ends it.
    if (waitMs > 0) url.searchParams.set("wait", String(Math.min(waitMs, legMs) / 1000));
    await keeper.settle();
    const begunMs = time.now();
    let isOver = false;
    const stuck = new AbortController();
    const sending = this.#fetch(passage, url, AbortSignal.any([life.signal, stuck.signal]));
    const received = sending.then(async (response) => [response, Buffer.from(await response.arrayBuffer())] as const);
    void received.catch(() => undefined).then(() => (isOver = true));
    await keeper.moveUntil(() => isOver, waitMs).finally(() => isOver || stuck.abort());
    const [response, bytes] = await received;
    headOf(res.set("Slct-Test-Waited", String(time.now() - begunMs)), response).end(bytes);
  }

  async #poll(passage: Passage): Promise<void> {
    const { req, res, worker, life } = passage;
    this.#pollers.polls(worker, req.path);
    try {
      const response = await this.#fetch(passage);
      const text = await response.text();
      this.checkAlive(worker);
      if (response.ok) this.#pollers.got(worker, req.path, JSON.parse(text) as TaskOut[]);
      headOf(res, response).end(text);
    } catch (error) {
      if (!life.signal.aborted) throw error;
      res.json([]);
    }
  }

  async #plain(passage: Passage): Promise<void> {
    const { req, res, worker, body } = passage;
    const response = await this.#fetch(passage);
    const [, action] = taskPath.exec(req.path) ?? [];
    // After 400 and 413 a worker sends another outcome.
    const isOver = action === "heartbeat" ? !response.ok : action !== undefined;
    if (isOver && response.status !== 400 && response.status !== 413)
      this.#pollers.ended(worker, /"Lock"\s*:\s*"([^"]*)"/.exec(body.toString())?.[1] ?? "");
    await pipeline(Readable.from(response.body ?? []), headOf(res, response));
  }

  #fetch({ req, body, life }: Passage, url = new URL(req.url, "http://memory"), signal = life.signal) {
    const given = Object.entries(req.headers).filter(([name]) => !ownHeaders.has(name));
    const headers = given.map(([name, value]): [string, string] => [name, String(value)]);
    // An exploration reads the text of the other bodies.
    const sent = body.length === 0 ? {} : { body: req.path.startsWith("/value/") ? body : body.toString() };
    return this.cluster.fetch(url.href, { method: req.method, headers, signal, ...sent });
  }
}

/** Undefined unless the request is one of the test. @throws SlctError `bad_request` */
function waitMsOf(req: Request): number | undefined {
  const text = req.get("slct-test-wait");
  if (text === undefined) return undefined;
  if (text === "forever") return Infinity;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new SlctError("bad_request", "Slct-Test-Wait must be a number of milliseconds, or forever.");
}

function headOf(res: Outgoing, { status, headers }: Response): Outgoing {
  for (const [name, value] of headers) if (!ownHeaders.has(name)) res.setHeader(name, value);
  return res.status(status);
}

/** What the workers of activities are busy with, so that virtual time waits for them. Only their requests tell it. */
class Pollers {
  /** By worker: the paths that it is about to poll again, and the locks of its tasks. */
  readonly #busy = new Map<string, Set<string>>();

  get running(): number {
    return [...this.#busy.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /** A poll has arrived. */
  polls(worker: string, path: string): void {
    this.#busy.get(worker)?.delete(path);
  }

  /** A poll has got its response. The worker's next one may bring more. */
  got(worker: string, path: string, tasks: readonly Pick<TaskOut, "Lock">[]): void {
    this.#busy.set(worker, new Set([...(this.#busy.get(worker) ?? []), path, ...tasks.map(({ Lock }) => Lock)]));
  }

  /** The task has ended, or its lease is lost. */
  ended(worker: string, lock: string): void {
    this.#busy.get(worker)?.delete(lock);
  }

  forget(worker: string): void {
    this.#busy.delete(worker);
  }
}
