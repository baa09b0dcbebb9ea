/**
 * Interceptors of a client, and how all interceptors are chained.
 */
import type { RunHeaders } from "../../runs/format/run.ts";

/** Runs around a call. `next` makes the call. What the hook returns or throws is the outcome. */
export type Hook<Call> = (call: Call, next: () => Promise<unknown>) => unknown;

/** A call of a client about one run. */
export interface ClientCall {
  readonly kind: "start" | "tell" | "cancel" | "retry";
  readonly id: string;
  /** The input, the message, or the reason. */
  readonly input: unknown;
  /** A hook can change these headers before it calls `next`. They are sent with `start` and `tell`. */
  readonly headers: RunHeaders;
}

/** For `createClient({ interceptors })`. The first one of the list is the outermost. */
export interface ClientInterceptor {
  /**
   * Wraps `start`, `tell`, `ask`, `cancel` and `retry` of a client. It gets `kind`, `id`, `input` and `headers`. The
   * `kind` of an `ask` is `tell`.
   */
  readonly client?: Hook<ClientCall>;
  /** Runs around each call that the SDK makes for itself, such as a poll. It must return what `next` returns, at once. */
  readonly request?: <T>(next: () => T) => T;
}

export function ownRequest<T>([first, ...rest]: readonly ClientInterceptor[], send: () => T): T {
  if (first === undefined) return send();
  const next = () => ownRequest(rest, send);
  return first.request ? first.request(next) : next();
}

export function intercept<Kind extends string, const Call, T>(
  interceptors: readonly { readonly [One in NoInfer<Kind>]?: Hook<Call> }[],
  kind: Kind,
  call: Call,
  run: () => T,
): T {
  const [first, ...rest] = interceptors;
  if (first === undefined) return run();
  const next = () => intercept(rest, kind, call, run);
  return first[kind] ? (first[kind](call, async () => await next()) as T) : next();
}
