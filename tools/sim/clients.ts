/**
 * Clients: each sends one request after another to a random node. Sometimes it gives up, disconnects, or repeats the
 * request at another node.
 *
 * Requests refer to states and channels that exist in the model at that moment, so that they affect each other. The
 * oracle checks the responses.
 */
import { SlctError } from "../../protocol/errors.ts";
import { invariant } from "../../protocol/frozen/invariant.ts";
import type { Command } from "../../select/command.ts";
import type { Committed, Waitable } from "../../cluster/node.ts";
import type { Replica } from "../../cluster/replica.ts";
import type { RestartingNode } from "../../cluster/restarting-node.ts";
import type { Ref } from "../../select/types.ts";
import { takeBackup } from "./backup.ts";
import { wallStartMs } from "./cluster/clock.ts";
import type { SimConfig } from "./config.ts";
import type { Loop } from "./loop.ts";
import { commandOf } from "./model/draw/steps.ts";
import type { SimNode } from "./cluster/node.ts";
import type { Attempt, Oracle } from "./checks/oracle.ts";
import { mix, Random, streamSeed } from "../random.ts";
import type { Reference } from "./checks/reference.ts";
import type { Trace } from "./trace.ts";
import type { Verdict } from "./checks/verdict.ts";

export interface Service {
  readonly config: SimConfig;
  readonly loop: Loop;
  readonly trace: Trace;
  readonly verdict: Verdict;
  readonly nodes: readonly SimNode[];
  readonly reference: Reference;
  readonly oracle: Oracle;
}

/** How a request ended, as far as the client knows. */
type End = "responded" | "refused" | "unknown";

interface Request {
  readonly number: number;
  readonly random: Random;
  readonly command: Command;
  readonly tries: number;
}

const triesMax = 4;
/** How much longer than the node's own limit a client waits before it closes the connection. */
const patienceMs = 500;
/** Share of the reads that come with a backup, and the mean time for each piece of one. */
const backupShare = 0.25;
const pieceMs = 1_000;
const kinds: ReadonlySet<Command["kind"]> = new Set([
  ...(["put", "patch", "delete", "lock", "unlock", "pause", "resume", "make", "close", "drop"] as const),
  ...(["select", "demand", "callbackFailed"] as const),
]);

export class Clients {
  readonly #service: Service;
  readonly #seed: number;
  #sent = 0;
  #stopped = false;
  #busy = 0;

  constructor(service: Service) {
    this.#service = service;
    this.#seed = streamSeed(service.config.seed, "clients");
  }

  get isDone(): boolean {
    return this.#busy === 0 && this.#sent >= this.#service.config.requests;
  }

  start(): void {
    for (let client = 0; client < this.#service.config.clients; client += 1) this.#think(client);
  }

  stop(): void {
    this.#stopped = true;
  }

  #think(client: number): void {
    const { config, loop } = this.#service;
    const random = new Random(mix(this.#seed, 1_000_000 + this.#sent * 64 + client));
    loop.after(random.exponential(config.thinkMs), () => {
      if (this.#stopped || this.#sent >= config.requests) return;
      this.#sent += 1;
      this.#request(client, this.#sent);
    });
  }

  #request(client: number, number: number): void {
    const random = new Random(mix(this.#seed, number));
    this.#busy += 1;
    const done = (): void => {
      this.#busy -= 1;
      this.#think(client);
    };
    if (random.chance(this.#service.config.readShare)) this.#read(random, done);
    else this.#try({ number, random, command: this.#draw(random, number), tries: 1 }, done);
  }

  #draw(random: Random, number: number): Command {
    const { reference, loop, config } = this.#service;
    const { world } = reference.model;
    for (;;) {
      const tokens = [...world.states.values()].flatMap(({ lock }) => (lock ? [lock.token] : []));
      const nowMs = reference.nowMs === 0 ? wallStartMs + Math.floor(loop.nowMs) : reference.nowMs;
      const command = commandOf({ world, random, nowMs, index: number, tokens, deadlines: [] });
      if (!kinds.has(command.kind)) continue;
      const isOwn = config.retries && "requestId" in command === false && canCarryId(command) && random.chance(0.4);
      return isOwn ? ({ ...command, requestId: `own ${number}` } as Command) : command;
    }
  }

  #try(request: Request, done: () => void): void {
    const { loop, config } = this.#service;
    const { random, command, tries } = request;
    this.#send(request, (end) => {
      const again = end !== "responded" && config.retries && isRepeatable(command) && tries < triesMax;
      if (!again || this.#stopped) return done();
      loop.after(random.between(20, 500), () => this.#try({ ...request, tries: tries + 1 }, done));
    });
  }

  /** One attempt at one node. Calls `onEnd` once. */
  #send({ random, command }: Request, onEnd: (end: End) => void): void {
    const { loop, config, nodes } = this.#service;
    const node = random.pick(nodes);
    const latencyMs = random.exponential(config.network.latencyMeanMs);
    const waitMs = random.pick([0, 0, 500, 3_000, 10_000]);
    const goneAfterMs = random.chance(0.1) ? random.exponential(1_000) : Infinity;
    const isLost = random.chance(0.02);
    const gone = new AbortController();
    let isOver = false;
    const end = (how: End): void => {
      if (isOver) return;
      isOver = true;
      giveUp.cancelled = true;
      onEnd(how);
    };
    const limitMs = Math.min(goneAfterMs, config.requestTimeoutMs * 2 + waitMs + patienceMs);
    const giveUp = loop.after(limitMs, () => {
      const { life } = node;
      if (life !== undefined) node.enter(life, () => gone.abort());
      end("unknown");
    });
    loop.after(latencyMs, () => {
      const { life } = node;
      if (life === undefined || node.isPaused) {
        if (life === undefined) end("refused");
        return;
      }
      node.enter(life, () => {
        const member = node.serving;
        if (member === undefined) return end("refused");
        this.#submit(member, { node, life, command, waitMs, signal: gone.signal }, (how) => {
          if (!isLost) loop.after(latencyMs, () => end(how));
        });
      });
    });
  }

  #submit(
    member: RestartingNode,
    how: { node: SimNode; life: number; command: Command; waitMs: number; signal: AbortSignal },
    reply: (end: End) => void,
  ): void {
    const { oracle, verdict } = this.#service;
    const { node, life, command, waitMs, signal } = how;
    const replica = member.replica as Replica;
    const { proposals } = replica.requests;
    const before = proposals.seq;
    let sent = command;
    const build = (ref: Ref): Waitable => (sent = withRef(command, ref));
    const waits = isWaiting(command);
    const response: Promise<Committed> = waits
      ? member.submitAndWait(build, { waitMs, signal })
      : member.submit(command);
    const { seq } = proposals;
    const attempt = seq > before ? oracle.begin({ node: node.id, epoch: life, seq }, sent) : undefined;
    const settle = (run: (attempt: Attempt) => void): void => {
      if (attempt !== undefined) verdict.guard(() => run(attempt));
    };
    response.then(
      (given) => {
        const leaseMs = replica.health.clock.nowMs();
        settle((one) => (waits ? oracle.onWaited(one, given, leaseMs) : oracle.onResponse(one, given)));
        reply("responded");
      },
      (error: unknown) => {
        if (!(error instanceof SlctError)) return verdict.report(error);
        settle((one) => oracle.onError(one, error));
        reply(error.code === "timeout" ? "unknown" : "refused");
      },
    );
  }

  #read(random: Random, done: () => void): void {
    const { loop, nodes, oracle, reference, verdict } = this.#service;
    const node = random.pick(nodes);
    const { life, serving: member } = node;
    loop.after(random.exponential(1_000), done);
    if (life === undefined || member === undefined) return;
    node.enter(life, () => {
      const committed = reference.index;
      member.fresh({ stale: false, minIndex: 0 }).then(
        () => verdict.guard(() => oracle.onRead(node.id, member.appliedIndex, committed)),
        (error: unknown) => {
          if (!(error instanceof SlctError)) verdict.report(error);
        },
      );
      if (random.chance(backupShare)) this.#backUp(member, { node, life, random });
    });
  }

  #backUp(member: RestartingNode, how: { node: SimNode; life: number; random: Random }): void {
    const { loop, reference, verdict } = this.#service;
    const { node, life, random } = how;
    const rest = (): Promise<void> =>
      new Promise((resolve) => void loop.after(random.exponential(pieceMs), () => node.enter(life, resolve)));
    takeBackup(member, { reference, rest }).catch((error: unknown) => {
      if (!(error instanceof SlctError)) verdict.report(error);
    });
  }
}

/** Whether the request may wait. Such a request has a ref, as in api/. */
function isWaiting(command: Command): boolean {
  return command.kind === "demand" || ("wait" in command && command.wait !== undefined);
}

function withRef(command: Command, ref: Ref): Waitable {
  if (command.kind === "demand") return { ...command, ref };
  if (command.kind === "select") return { ...command, wait: { ref } };
  invariant((command.kind === "put" || command.kind === "patch") && command.wait, `${command.kind} does not wait`);
  return { ...command, wait: { ...command.wait, ref } };
}

function canCarryId({ kind }: Command): boolean {
  return kind !== "demand" && kind !== "callbackFailed";
}

/** Whether repeating the command has no further effect. */
function isRepeatable(command: Command): boolean {
  if ("requestId" in command && command.requestId !== undefined) return true;
  return (command.kind === "put" || command.kind === "patch") && command.lock !== undefined;
}
