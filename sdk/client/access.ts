/**
 * What the calls about processes are built on.
 */
import type { ChannelCalls } from "./channels.js";
import type { Clock } from "./clock.js";
import type { Codecs } from "./codec.js";
import type { ClientInterceptor } from "./intercept.js";
import type { StateCalls } from "./states.js";

export interface Access {
  readonly calls: StateCalls & ChannelCalls;
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly newSeed: () => string;
  readonly interceptors: readonly ClientInterceptor[];
}
