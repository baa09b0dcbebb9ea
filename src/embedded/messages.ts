/**
 * What a program and its node say on the control connection, as lines of JSON. The node counts these connections to know
 * who uses it, and a program learns from the end of the connection that the process of the node has ended.
 *
 * An old node must understand a newer program, which comes to replace it. So only add fields and kinds.
 */
import type { Socket } from "node:net";

export type ToNode =
  | {
      readonly kind: "hello";
      readonly key: string;
      /** A copy of a folder has the same `endpoint.json`, but must get its own node. */
      readonly dir: string;
      /** The fingerprint of the node that the program asks for. A guest sends none, and takes the node as it is. */
      readonly fingerprint: string | undefined;
      /** A node with another fingerprint must stop. */
      readonly replaces: boolean;
      /** The program of a node in the installation of this program. */
      readonly main?: string | undefined;
    }
  | { readonly kind: "close" };

export type ToProgram =
  | { readonly kind: "known"; readonly proof: string }
  /** `isAsked`: the node has the fingerprint of this program. `isKept`: another program keeps it alive. */
  | { readonly kind: "serving"; readonly isAsked: boolean; readonly isKept?: boolean }
  /** For people: an alarm of the node, or a backup that lacks its end. */
  | { readonly kind: "warning"; readonly text: string }
  /** `isNext`: this program starts the next node. The others leave it time for that. */
  | { readonly kind: "stopping"; readonly isNext: boolean };

/** The exit code of a node that finds the folder locked: EX_TEMPFAIL of sysexits.h. */
export const exitLocked = 75;

const lineBytesMax = 64 * 1024;

export function send(socket: Socket, message: ToNode | ToProgram): void {
  if (socket.writable) socket.write(`${JSON.stringify(message)}\n`);
}

/** Anything but lines of JSON objects ends the connection. Errors show only as its `close` event. */
export function receive<Message>(socket: Socket, use: (message: Message) => void): void {
  let rest = "";
  socket.on("error", () => undefined);
  socket.setEncoding("utf8").on("data", (chunk: string) => {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    if (rest.length > lineBytesMax) socket.destroy();
    for (const line of lines) {
      const message = parse(line);
      if (message === undefined) socket.destroy();
      if (!socket.destroyed) use(message as Message);
    }
  });
}

function parse(line: string): object | undefined {
  try {
    const value: unknown = JSON.parse(line);
    return typeof value === "object" && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
}
