/**
 * Keeps the node of a folder running for a program: it holds a connection, and starts the node again when that ends.
 */
import { setTimeout as pause } from "node:timers/promises";
import { SlctError } from "../../sdk/values/errors.js";
import type { Connection } from "./connection.js";
import { readEndpoint, urlOf } from "./endpoint-file.js";
import { openFolder } from "./folder.js";
import { findInstallation } from "./installation.js";
import type { Wanted } from "./launch.js";
import { reach } from "./reach.js";
import { differences, fingerprintOf, hasBucket, withGuards, type Settings } from "./settings.js";

/** One caller's share of an attachment. */
export interface Use {
  readonly token: string;
  readonly endpoint: () => string;
  /** For the command: a program keeps the node alive. */
  readonly isKept: boolean;
  /** Sets the function that is told when the node has come back at another port. */
  readonly onMove: (listener: (endpoint: string) => void) => void;
  readonly close: () => Promise<void>;
}

/** A program that did not ask for the last node waits this long, so that a program that did can start the next one. */
const deferMs = 3000;
const retryMs = { first: 500, max: 10_000 } as const;

/** A hot reload evaluates this module again. The attachments outlive it, so that a program has only one connection. */
const shared = globalThis as { [key: symbol]: Map<string, Attachment> | undefined };
const attachments = (shared[Symbol.for("slct.embedded.1")] ??= new Map<string, Attachment>());

/** For a program. It replaces a node with other settings. @throws SlctError `bad_request`, `unreachable` */
export async function attach(dir: string, settings: Settings): Promise<Use> {
  const real = openFolder(dir);
  const last = readEndpoint(real);
  const own = wantedOf(real, withGuards(settings, last?.settings ?? {}));
  // A program that names no bucket may lack its credentials, so it keeps a node that differs only in these.
  const isLike = last?.release === own.installation.release && differences(own.settings, last.settings).length === 0;
  const wanted = isLike && !hasBucket(settings) ? { ...own, accepted: last.fingerprint } : own;
  const key = `${wanted.fingerprint} ${wanted.dir}`;
  const known = attachments.get(key);
  const attachment = known?.isCurrent() ? known : new Attachment(wanted, false);
  attachments.set(key, attachment);
  return attachment.use();
}

/** For the command. It takes any node, and starts a stopped one with its last settings. @throws SlctError */
export async function visit(dir: string): Promise<Use> {
  const real = openFolder(dir);
  return new Attachment(wantedOf(real, readEndpoint(real)?.settings ?? {}), true).use();
}

function wantedOf(dir: string, settings: Settings): Wanted {
  const installation = findInstallation();
  return { dir, settings, installation, fingerprint: fingerprintOf(installation.release, settings, process.env) };
}

class Attachment {
  readonly #wanted: Wanted;
  readonly #isGuest: boolean;
  readonly #users = new Set<{ onMove?: (endpoint: string) => void }>();
  readonly #closed = new AbortController();
  readonly #first: Promise<Connection>;
  /** The connection, or the attempt to get one. It never rejects. */
  #next: Promise<Connection | undefined>;
  /** The latest connection, which may have ended. */
  #last: Connection | undefined;
  #isBroken = false;

  constructor(wanted: Wanted, isGuest: boolean) {
    this.#wanted = wanted;
    this.#isGuest = isGuest;
    this.#first = reach(wanted, { isGuest, replaces: !isGuest, deferMs: 0 });
    this.#next = this.#first.catch(() => undefined);
    void this.#keep();
  }

  /** Whether another call of `embed` with the same options can share it. */
  isCurrent(): boolean {
    if (this.#isBroken || this.#closed.signal.aborted) return false;
    return this.#last === undefined || (this.#last.isAsked && this.#hasSameFolder());
  }

  async use(): Promise<Use> {
    const user: { onMove?: (endpoint: string) => void } = {};
    this.#users.add(user);
    const first = await this.#first;
    let closing: Promise<void> | undefined;
    return {
      token: first.endpoint.token,
      isKept: first.isKept,
      endpoint: () => urlOf((this.#last ?? first).endpoint),
      onMove: (listener) => void (user.onMove = listener),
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
      const hasMoved = this.#last !== undefined && this.#last.endpoint.port !== connection.endpoint.port;
      this.#last = connection;
      this.#isBroken = false;
      if (hasMoved) for (const user of this.#users) user.onMove?.(urlOf(connection.endpoint));
      if (!connection.isAsked && !this.#isGuest) this.#warnOfOthers(connection);
      const isNext = await connection.ended;
      this.#isBroken = true;
      this.#next = this.#restart(isNext ? 0 : deferMs);
    }
    this.#isBroken = true;
  }

  /** It tries as long as the program runs, because a disk may get room again. It warns once about each cause. */
  async #restart(deferMs: number): Promise<Connection | undefined> {
    const { signal } = this.#closed;
    let warned: string | undefined;
    for (let waitMs: number = retryMs.first; !signal.aborted; waitMs = Math.min(2 * waitMs, retryMs.max)) {
      try {
        if (!this.#hasSameFolder()) {
          warn(`${this.#wanted.dir} was deleted or replaced, so its node has ended. Call embed again for a new one.`);
          return undefined;
        }
        return await reach(this.#wanted, { isGuest: this.#isGuest, replaces: false, deferMs });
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
