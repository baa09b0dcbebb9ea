/**
 * One control connection of a program to the node of a folder.
 */
import { connect } from "node:net";
import { readEndpoint, type Endpoint } from "./endpoint-file.ts";
import { receive, send, type ToProgram } from "./messages.ts";

export interface Connection {
  readonly endpoint: Endpoint;
  /** The node has the fingerprint that this program asks for. */
  readonly isAsked: boolean;
  /** The program has asked for another node. */
  readonly isOther: boolean;
  /** Whether a program kept the node alive when this connection began. Only a guest reads this. */
  readonly isKept: boolean;
  /** Resolves when the node begins to stop, or has ended. From then on another process may have its port. */
  readonly left: Promise<void>;
  /** Resolves when the process of the node has ended, with true if this program should start the next one at once. */
  readonly ended: Promise<boolean>;
  /** Resolves when the node has let the program go, or has ended because nobody else uses it. */
  close(): Promise<void>;
}

export interface Request {
  readonly dir: string;
  /** Gives the fingerprint to ask this node for. Default: none, as a guest. */
  readonly claim?: (endpoint: Endpoint) => string | undefined;
  readonly replaces: boolean;
  readonly main?: string;
  /** The longest wait for a node that is starting or stopping. */
  readonly waitMs: number;
}

/** `absent`: no node responds. `replaced`: it has stopped for this program. `ended`: it has ended for another reason. */
export type Missed = "absent" | "replaced" | "ended";

/** After this time the port counts as that of a stranger. If it was a busy node, its lock keeps a second one out. */
const proofMsMax = 2000;
/** A node stops within 5 s, after the last upload of its backup. */
const closeMsMax = 30_000;

/** Resolves when the node serves. From then on the connection does not keep the program alive. */
export function openConnection({ dir, claim, replaces, main, waitMs }: Request): Promise<Connection | Missed> {
  const endpoint = readEndpoint(dir);
  if (endpoint === undefined) return Promise.resolve("absent");
  const { port, key, proof } = endpoint.control;
  const fingerprint = claim?.(endpoint);
  const socket = connect({ port, host: "127.0.0.1", timeout: proofMsMax }).on("timeout", () => socket.destroy());
  send(socket, { kind: "hello", key, dir, fingerprint, replaces, main });
  let isKnown = false;
  let isNext = false;
  const ended = new Promise<boolean>((resolve) => socket.once("close", () => resolve(isNext)));
  let onStopping = () => {};
  const left = new Promise<void>((resolve) => {
    onStopping = resolve;
    for (const event of ["end", "error", "close"]) socket.once(event, () => resolve());
  });
  const close = async () => {
    send(socket.ref().setTimeout(closeMsMax), { kind: "close" });
    await ended;
  };
  return new Promise((resolve) => {
    void ended.then(() => {
      if (!isKnown) resolve("absent");
      else resolve(isNext ? "replaced" : "ended");
    });
    receive<ToProgram>(socket, (message) => {
      if (!isKnown) {
        isKnown = message.kind === "known" && message.proof === proof;
        if (isKnown) socket.setTimeout(Math.max(waitMs, 1));
        else socket.destroy();
      } else if (message.kind === "warning") {
        process.emitWarning(`The node of ${dir}: ${message.text}`, "SlctWarning");
      } else if (message.kind === "stopping") {
        isNext = message.isNext;
        onStopping();
      } else if (message.kind === "serving") {
        const { isAsked, isKept = false } = message;
        const isOther = fingerprint !== undefined && !isAsked;
        isNext = isAsked;
        socket.setTimeout(0).unref();
        resolve({ endpoint, isAsked, isOther, isKept, left, ended, close });
      }
    });
  });
}
