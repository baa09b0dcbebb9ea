/**
 * One call of the command `slct`: its streams, its variables and its exit code.
 *
 * A command that talks to a cluster uses these in place of `process`, so a test can call it without starting a process.
 * A command that works on this machine, such as `dev` or `restore`, needs a process of its own.
 */
import type { Readable, Writable } from "node:stream";
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { invariant } from "../../protocol/frozen/invariant.ts";
import type { ClientOptions } from "../../sdk/client.ts";

export type InputStream = Readable & { readonly isTTY?: boolean };
export type OutputStream = Writable & { readonly isTTY?: boolean; readonly columns?: number };

export interface Invocation {
  readonly stdin: InputStream;
  readonly stdout: OutputStream;
  readonly stderr: OutputStream;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Sends the requests to the nodes. Without it, they go over the network. */
  readonly fetch?: ClientOptions["fetch"];
  /** The caller aborts it to interrupt the command. The command aborts it after an error, to end its other requests. */
  readonly stop: AbortController;
  /** The exit code stays undefined if the command succeeds. */
  exitCode?: number | undefined;
}

const invocations = new WeakMap<CommandUnknownOpts, Invocation>();

/** Gives the invocation to the actions of `program` and of all commands below it. */
export function setInvocation(program: CommandUnknownOpts, invocation: Invocation): void {
  invocations.set(program, invocation);
}

export function invocationOf(command: CommandUnknownOpts): Invocation {
  if (command.parent !== null) return invocationOf(command.parent);
  const invocation = invocations.get(command);
  invariant(invocation !== undefined, "a command runs only through runCommand");
  return invocation;
}
