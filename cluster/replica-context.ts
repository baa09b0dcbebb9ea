/**
 * What the rooms of a node ask of the replica that holds them.
 */
import type { Command } from "../select/command.ts";
import type { ResponseOf } from "../select/outcome.ts";
import type { Environment } from "./environment.ts";
import type { Peers } from "./links.ts";
import type { Committed } from "./node.ts";

export interface ReplicaContext {
  readonly environment: Environment;
  /** The links to the other members. The object is replaced when the links open, so look it up for each use. */
  readonly links: Pick<Peers, "send" | "isUp" | "versionOf" | "setMembers" | "pull">;
  /** Replicates a command of this node's own. @throws SlctError as `Node.submit` */
  submit<C extends Command>(command: C): Promise<Committed<ResponseOf<C>>>;
  /** Runs a turn of the driver soon. */
  wake(): void;
  /** The clock that stamps log entries, in unix ms. It never goes back. */
  stampMs(): number;
  /** Reports a failure of something that will be tried again. */
  onError(message: string, error: unknown): void;
  /** The node must end: nothing that was in flight is acknowledged. */
  onFatal(error: unknown): void;
}
