/**
 * What the definitions of a program are made from.
 */
import type { createClient } from "../../../sdk/client.ts";
import type * as schedules from "../../../sdk/schedules.ts";
import type * as sdk from "../../../sdk/sdk.ts";
import type { Program } from "../case.ts";
import type { Outside } from "./statements.ts";

/** The public names of a release. */
export type Sdk = typeof sdk & typeof schedules & { readonly createClient: typeof createClient };

export interface Build {
  readonly sdk: Sdk;
  readonly program: Program;
  readonly version: number;
  readonly hasBug: boolean;
  readonly outside: Outside;
}
