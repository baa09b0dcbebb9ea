/**
 * The node's side of the control connections: it knows who uses the node, and decides when the node stops.
 *
 * A node lives for the programs that asked for its options. When they are gone, it stops, also if programs with other
 * options remain: these then start the node that they asked for. So a script cannot turn off a server's backup for long.
 */
import { hash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer, type AddressInfo, type Socket } from "node:net";
import type { LogListener } from "../node/process.ts";
import type { Control } from "./endpoint-file.ts";
import { receive, send, type ToNode } from "./messages.ts";

/** `owner`: it asked for this node. `other`: it asked for other options. `guest`: it takes the node as it is. */
export type Role = "owner" | "other" | "guest";

/** A program that restarts within this time finds its node again. */
export const idleMs = 10_000;
const helloMsMax = 5000;
const toldEvents: readonly unknown[] = [
  "alarm",
  "backup.unfinished",
  "backup.vanished",
  "backup.others",
  "values.failed",
];

export function isWanted(roles: readonly Role[]): boolean {
  return roles.includes("owner") || (roles.includes("guest") && !roles.includes("other"));
}

interface User {
  readonly role: Role;
  readonly replaces: boolean;
  readonly main: string | undefined;
}

export class Users {
  readonly #node: { readonly dir: string; readonly fingerprint: string };
  readonly #secrets = { key: randomBytes(16).toString("hex"), proof: randomBytes(16).toString("hex") };
  readonly #users = new Map<Socket, User>();
  /** The connections of the users, and those of programs that have closed the node and wait for its end. */
  readonly #connections = new Set<Socket>();
  /** The text of each alarm that is raised. */
  readonly #alarms = new Map<string, string>();
  readonly #early: string[] = [];
  /** Undefined until the node serves. */
  #stop: ((reason: string) => void) | undefined;
  #isStopping = false;
  #idle: NodeJS.Timeout | undefined;

  constructor(node: { readonly dir: string; readonly fingerprint: string }) {
    this.#node = node;
  }

  /** Programs can connect from now on, and wait until the node serves. Only the end of the process closes the port. */
  async listen(): Promise<Control> {
    const server = createServer((socket) => this.#accept(socket)).listen(0, "127.0.0.1");
    await once(server, "listening");
    return { port: (server.address() as AddressInfo).port, ...this.#secrets };
  }

  /** The node serves. @param stop begins its normal shutdown */
  serve(stop: (reason: string) => void): void {
    this.#stop = stop;
    for (const [socket, user] of this.#users) this.#admit(socket, user);
    this.#watchIdle();
  }

  /** The shutdown has begun, perhaps by a signal. Programs that come now wait for the next node. */
  onStopping(): void {
    if (!this.#isStopping) this.#announceStop(this.#withRole("owner"));
  }

  /** The node cannot load the rest of its code. It keeps serving until a program has another installation to start it from. */
  onUninstalled(): void {
    const able = [...this.#users].filter(([, { role, main }]) => role === "other" && main && existsSync(main));
    const next = able.map(([socket]) => socket);
    if (next.length > 0) this.#end("its installation was deleted", next);
  }

  /** Nobody reads the log of an embedded node, so its programs are told of what needs a person. */
  onLog({ event, alarm = "" }: Parameters<LogListener>[0], text: string): void {
    if (event === "alarm") this.#alarms.set(alarm, text);
    if (event === "alarm over") this.#alarms.delete(alarm);
    if (!toldEvents.includes(event)) return;
    // The program that has started the node may connect only after the node serves. It gets the alarms and the earlier
    // warnings with its admission.
    const listeners = this.#stop === undefined ? [] : [...this.#connections];
    if (listeners.length === 0 && event !== "alarm") this.#early.push(text);
    for (const socket of listeners) send(socket, { kind: "warning", text });
  }

  #accept(socket: Socket): void {
    socket.setTimeout(helloMsMax, () => socket.destroy());
    socket.once("close", () => {
      this.#connections.delete(socket);
      this.#users.delete(socket);
      this.#watchIdle();
    });
    receive<ToNode>(socket, (message) => {
      if (!this.#users.has(socket)) this.#greet(socket, message);
      else if (message.kind === "close") this.#release(socket);
    });
  }

  #greet(socket: Socket, message: ToNode): void {
    const { key, proof } = this.#secrets;
    // The time of a comparison of hashes tells nothing about the key.
    const hasKey = message.kind === "hello" && hash("sha256", `${message.key}`) === hash("sha256", key);
    if (!hasKey || message.dir !== this.#node.dir) return void socket.destroy();
    const { fingerprint, replaces, main } = message;
    const roleByFingerprint = fingerprint === this.#node.fingerprint ? "owner" : "other";
    const role = fingerprint === undefined ? "guest" : roleByFingerprint;
    const user = { role, replaces, main } as const;
    this.#users.set(socket.setTimeout(0), user);
    this.#connections.add(socket);
    send(socket, { kind: "known", proof });
    this.#admit(socket, user);
    this.#watchIdle();
  }

  #admit(socket: Socket, { role, replaces }: User): void {
    if (this.#stop === undefined || this.#isStopping) return;
    if (role === "other" && replaces) return this.#end("a program asks for other options, files or code", [socket]);
    for (const text of [...this.#alarms.values(), ...this.#early.splice(0)]) send(socket, { kind: "warning", text });
    const isKept = role === "guest" && [...this.#users.values()].some((user) => user.role === "owner");
    send(socket, { kind: "serving", isAsked: role === "owner", ...(isKept && { isKept }) });
  }

  /** If the node stops, the connection stays open, so that the program can wait for the end of the process. */
  #release(socket: Socket): void {
    this.#users.delete(socket);
    if (!this.#isWanted()) this.#end("its program has closed it", this.#withRole("other"));
    if (!this.#isStopping) socket.end();
  }

  #watchIdle(): void {
    if (this.#isWanted()) {
      clearTimeout(this.#idle);
      this.#idle = undefined;
    } else if (this.#stop !== undefined) {
      this.#idle ??= setTimeout(() => this.#end("its programs have ended", this.#withRole("other")), idleMs);
    }
  }

  #isWanted(): boolean {
    return isWanted([...this.#users.values()].map(({ role }) => role));
  }

  #withRole(role: Role): Socket[] {
    return [...this.#users].filter(([, user]) => user.role === role).map(([socket]) => socket);
  }

  /** @param next the programs that start the next node */
  #end(reason: string, next: readonly Socket[]): void {
    if (this.#isStopping || this.#stop === undefined) return;
    this.#announceStop(next);
    this.#stop(reason);
  }

  /** The port closes long before the process ends, so the programs must stop using it now. */
  #announceStop(next: readonly Socket[]): void {
    this.#isStopping = true;
    for (const socket of this.#users.keys()) send(socket, { kind: "stopping", isNext: next.includes(socket) });
  }
}
