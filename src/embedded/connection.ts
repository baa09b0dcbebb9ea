/**
 * One control connection of a program to the node of a folder.
 */
import { connect } from "node:net";
import { readEndpoint, type Endpoint } from "./endpoint-file.js";
import { receive, send, type ToProgram } from "./messages.js";

export interface Connection {
  readonly endpoint: Endpoint;
  /** The node has the options and the release that this program asks for. */
  readonly isAsked: boolean;
  /** For the command: a program kept the node alive when this connection began. */
  readonly isKept: boolean;
  /** Resolves when the process of the node has ended. True: this program should start the next one at once. */
  readonly ended: Promise<boolean>;
  /** Resolves when the node has let the program go, or has ended because nobody else uses it. */
  close(): Promise<void>;
}

export interface Request {
  readonly dir: string;
  readonly fingerprint: string | undefined;
  readonly replaces: boolean;
  /** The longest wait for a node that is starting or stopping. */
  readonly waitMs: number;
}

/** `absent`: no node answers. `replaced`: it has stopped for this program. `ended`: it has ended for another reason. */
export type Missed = "absent" | "replaced" | "ended";

/** After this time the port counts as that of a stranger. If it was a busy node, its lock keeps a second one out. */
const proofMsMax = 2000;
/** A node stops within 5 s, after the last upload of its backup. */
const closeMsMax = 30_000;

/** Resolves when the node serves. From then on the connection does not keep the program alive. */
export function openConnection({ dir, fingerprint, replaces, waitMs }: Request): Promise<Connection | Missed> {
  const endpoint = readEndpoint(dir);
  if (endpoint === undefined) return Promise.resolve("absent");
  const { port, key, proof } = endpoint.control;
  const socket = connect({ port, host: "127.0.0.1", timeout: proofMsMax }).on("timeout", () => socket.destroy());
  send(socket, { kind: "hello", key, dir, fingerprint, replaces });
  let isKnown = false;
  let isNext = false;
  const ended = new Promise<boolean>((resolve) => socket.once("close", () => resolve(isNext)));
  const close = async () => {
    send(socket.ref().setTimeout(closeMsMax), { kind: "close" });
    await ended;
  };
  return new Promise((resolve) => {
    void ended.then(() => resolve(!isKnown ? "absent" : isNext ? "replaced" : "ended"));
    receive<ToProgram>(socket, (message) => {
      if (!isKnown) {
        isKnown = message.kind === "known" && message.proof === proof;
        if (isKnown) socket.setTimeout(Math.max(waitMs, 1));
        else socket.destroy();
      } else if (message.kind === "warning") {
        process.emitWarning(`The node of ${dir}: ${message.text}`, "SlctWarning");
      } else if (message.kind === "stopping") {
        isNext = message.isNext;
      } else if (message.kind === "serving") {
        isNext = message.isAsked;
        socket.setTimeout(0).unref();
        resolve({ endpoint, isAsked: message.isAsked, isKept: message.isKept === true, ended, close });
      }
    });
  });
}
