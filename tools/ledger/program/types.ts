/**
 * What the definitions of a program are made from.
 */
import type { createClient } from "../../../sdk/client.js";
import type * as schedules from "../../../sdk/schedules.js";
import type * as sdk from "../../../sdk/sdk.js";
import type { Program } from "../case.js";
import type { Outside } from "./statements.js";

/** The public names of a release. */
export type Sdk = typeof sdk & typeof schedules & { readonly createClient: typeof createClient };

export interface Build {
  readonly sdk: Sdk;
  readonly program: Program;
  readonly version: number;
  readonly hasBug: boolean;
  readonly outside: Outside;
}
