/**
 * What callers know of a workflow: its name, its version, the IDs of its runs, and the types of its input and result.
 */
import type { Json } from "../../protocol/http/responses.ts";
import type { StandardSchema } from "./channel.ts";
import type { Duration } from "./duration.ts";
import { idBytesMax, isWorkflowName, runId } from "../../protocol/names.ts";
import { SlctError } from "./errors.ts";

/** Identifies a workflow to those who start or call it. `Input` and `Output` exist only as types. */
export interface DefinitionRef<Input, Output> {
  readonly name: string;
  readonly version: string;
  /** Turns the caller's input into the one that the run gets. Default: the same. */
  readonly wrap?: (input: Input) => Json;
  /** The schema of the input. */
  readonly accepts?: StandardSchema;
  /** The callers know that the schema may convert their input. `external` sets this. */
  readonly isExternal?: true | undefined;
  /** The run is cancelled if its caller ends first. */
  readonly bound?: true;
  /** The run is a task, and `name` is the name of its queue. A workflow of the same name is something else. */
  readonly task?: true;
  /** How long a call waits for the result. Then the run is cancelled. */
  readonly within?: Duration;
  /** The time for a whole run, unless its start gives another one. Default: no limit. */
  readonly timeout?: Duration;
  /** The priority of a run, unless its start gives another one. Default 0. */
  readonly priority?: number;
  /** This field is never set. It carries the types. */
  readonly "~types"?: { readonly input: (input: Input) => void; readonly output: Output };
}

/** With a `prefix`, as messages have, a long key is replaced by its fingerprint. @throws SlctError `bad_id` */
export function runIdOf(name: string, key: string, prefix = ""): string {
  checkWorkflowName(name);
  const id = runId(name, key, prefix);
  if (id !== undefined) return id;
  const given = JSON.stringify(`${name}/${prefix}${key}`);
  throw new SlctError("bad_id", `the ID of a run has a key and at most ${idBytesMax} bytes: ${given}`);
}

/** @throws SlctError `bad_id` */
export function checkWorkflowName(name: string): void {
  if (!isWorkflowName(name)) throw new SlctError("bad_id", `not a name of a workflow: ${JSON.stringify(name)}`);
}
