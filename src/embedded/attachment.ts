/**
 * Keeps the node of a folder running for a program: it holds a connection, and starts the node again when that ends.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { Address } from "../../sdk/client/http/target.ts";
import { SlctError } from "../../sdk/values/errors.ts";
import type { Wanted } from "./claim.ts";
import type { Connection } from "./connection.ts";
import { addressOf, readEndpoint, urlOf } from "./endpoint-file.ts";
import { fingerprintOf } from "./fingerprint.ts";
import { openFolder } from "./folder.ts";
import { findInstallation } from "./installation.ts";
import { reach } from "./reach.ts";
import { differences, withGuards, type Settings } from "./settings.ts";

/** What one caller of `embed` gets of an attachment that several callers share. */
export interface Use {
  /** The token of the folder. It stays the same when another node takes over the folder. */
  readonly token: string;
  readonly endpoint: () => string;
  /** Whether a program keeps the node alive. Only the command reads this. */
  readonly isKept: boolean;
  /** Sets the function that is told where the node is: at once, and after each change. */
  readonly follow: (follower: Follower) => void;
  /** After `close` nothing reports a new node. This tells the follower of the last one that the folder has had. */
  readonly lookAgain: () => void;
  readonly close: () => Promise<void>;
}

/** @param address undefined while no node serves. Its port may then belong to any process */
export type Follower = (address: Address | undefined) => void;

/** A program that did not ask for the last node waits this long, so that a program that did can start the next one. */
const deferMs = 3000;
const retryMs = { first: 500, max: 10_000 } as const;

/** A hot reload evaluates this module again. The attachments outlive it, so that a program has only one connection. */
const shared = globalThis as { [key: symbol]: Map<string, Attachment> | undefined };
const attachments = (shared[Symbol.for("slct.embedded.1")] ??= new Map<string, Attachment>());

/**
 * Attaches a program to the folder. claim.ts decides whether it replaces a node that runs.
 * @throws SlctError `bad_request`, `unreachable`
 */
export async function attach(dir: string, named: Settings): Promise<Use> {
  const real = openFolder(dir);
  const settings = withGuards(named, readEndpoint(real)?.settings ?? {});
  const wanted = { dir: real, settings, named, installation: findInstallation() };
  const key = `${fingerprintOf({ ...wanted, env: process.env }, "")} ${Object.keys(named).sort().join()} ${real}`;
  const known = attachments.get(key);
  const attachment = known?.isCurrent() ? known : new Attachment(wanted);
  attachments.set(key, attachment);
  return attachment.use();
}

/**
 * Attaches the command to the folder. It takes any node, and starts a stopped one with its last settings.
 * @throws SlctError
 */
export async function visit(dir: string): Promise<Use> {
  const real = openFolder(dir);
  const settings = readEndpoint(real)?.settings ?? {};
  return new Attachment({ dir: real, settings, named: undefined, installation: findInstallation() }).use();
}

class Attachment {
  readonly #wanted: Wanted;
  readonly #users = new Set<{ follower?: Follower }>();
  readonly #closed = new AbortController();
  readonly #first: Promise<Connection>;
  /** The connection, or the attempt to get one. It never rejects. */
  #next: Promise<Connection | undefined>;
  /** The latest connection, which may have ended. */
  #last: Connection | undefined;
  #isBroken = false;
  #address: Address | undefined;
  /** The settings of the first node. */
  #taken: Settings | undefined;

  constructor(wanted: Wanted) {
    this.#wanted = wanted;
    this.#first = reach(wanted, { replaces: wanted.named !== undefined, deferMs: 0 });
    this.#next = this.#first.catch(() => undefined);
    void this.#keep();
  }

  /** Whether another call of `embed` with the same options can share it. */
  isCurrent(): boolean {
    if (this.#isBroken || this.#closed.signal.aborted) return false;
    return this.#last === undefined || (!this.#last.isOther && this.#hasSameFolder());
  }

  async use(): Promise<Use> {
    const user: { follower?: Follower } = {};
    this.#users.add(user);
    const first = await this.#first;
    let closing: Promise<void> | undefined;
    return {
      token: first.endpoint.token,
      isKept: first.isKept,
      endpoint: () => urlOf((this.#last ?? first).endpoint),
      follow: (follower) => {
        user.follower = follower;
        follower(this.#address);
      },
      lookAgain: () => {
        const last = closing && readEndpoint(this.#wanted.dir);
        if (last?.token === first.endpoint.token) user.follower?.(addressOf(last));
      },
      close: () => (closing ??= this.#leave(user)),
    };
  }

  async #leave(user: object): Promise<void> {
    this.#users.delete(user);
    if (this.#users.size > 0) return;
    this.#closed.abort();
    await (await this.#next)?.close();
  }

  async #keep(): Promise<void> {
    for (let connection = await this.#next; connection !== undefined; connection = await this.#next) {
      this.#taken ??= connection.endpoint.settings;
      this.#last = connection;
      this.#isBroken = false;
      this.#moveTo(addressOf(connection.endpoint));
      if (connection.isOther) this.#warnOfOthers(connection);
      await connection.left;
      this.#isBroken = true;
      this.#moveTo(undefined);
      const isNext = await connection.ended;
      this.#next = this.#restart(isNext ? 0 : deferMs);
    }
    this.#isBroken = true;
  }

  #moveTo(address: Address | undefined): void {
    this.#address = address;
    for (const user of this.#users) user.follower?.(address);
  }

  /**
   * Restarts the node for as long as the program runs, because a full disk may get room again. Each cause gives one
   * warning.
   */
  async #restart(deferMs: number): Promise<Connection | undefined> {
    const { signal } = this.#closed;
    let warned: string | undefined;
    for (let waitMs: number = retryMs.first; !signal.aborted; waitMs = Math.min(2 * waitMs, retryMs.max)) {
      try {
        if (!this.#hasSameFolder()) {
          warn(`${this.#wanted.dir} was deleted or replaced, so its node has ended. Call embed again for a new one.`);
          return undefined;
        }
        return await reach(this.#wanted, { taken: this.#taken, replaces: false, deferMs });
      } catch (error) {
        const { message } = error as Error;
        if (message !== warned) warn(message);
        warned = message;
        if (error instanceof SlctError && error.code === "bad_request") return undefined;
      }
      await pause(waitMs, undefined, { signal, ref: false }).catch(() => undefined);
    }
    return undefined;
  }

  #warnOfOthers({ endpoint }: Connection): void {
    const { dir, settings } = this.#wanted;
    const names = differences(settings, endpoint.settings).join(", ");
    if (names !== "") warn(`Another program runs the node of ${dir} with other options, until it ends: ${names}.`);
  }

  /** A new folder at the same path has another token, which the clients of this program lack. */
  #hasSameFolder(): boolean {
    return readEndpoint(this.#wanted.dir)?.token === this.#last?.endpoint.token;
  }
}

function warn(message: string): void {
  process.emitWarning(message, "SlctWarning");
}
