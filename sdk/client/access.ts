/**
 * What the calls about processes are built on.
 */
import type { ChannelCalls } from "./channels.js";
import type { Clock } from "./clock.js";
import type { Codecs } from "../values/codec.js";
import type { ClientInterceptor } from "../values/intercept.js";
import type { StateCalls } from "./states.js";

export interface Access {
  readonly calls: StateCalls & ChannelCalls;
  /** The calls of a client in this namespace. Undefined if this client has a namespace itself. */
  readonly callsIn: ((namespace: string) => Access["calls"]) | undefined;
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly newSeed: () => string;
  readonly interceptors: readonly ClientInterceptor[];
}
