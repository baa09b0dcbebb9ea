/** The parts of a client that the calls about runs are built on. */
import type { TokenOut } from "../../../protocol/http/inspection.ts";
import { codecList, type Codec, type Codecs } from "../../values/codecs/codec.ts";
import type { Coding } from "../../values/codecs/coding.ts";
import type { Histories } from "../../values/stored/histories.ts";
import type { ClientInterceptor } from "../../values/intercept.ts";
import type { ValueStore } from "../../values/stored/value-store.ts";
import type { ChannelCalls } from "../states/channels.ts";
import type { Clock } from "../clock.ts";
import type { CallOptions, Requester } from "../http/request.ts";
import type { StateCalls } from "../states/states.ts";

export interface Access {
  readonly calls: StateCalls & ChannelCalls;
  readonly requester: Requester;
  readonly clock: Clock;
  readonly codecs: Codecs;
  readonly store: ValueStore;
  readonly histories: Histories;
  readonly newSeed: () => string;
  readonly interceptors: readonly ClientInterceptor[];
  readonly warn: (warning: string) => void;
  /** The name of the client's token. Undefined without a token, or if the service does not tell the name. */
  readonly tokenName: (options: CallOptions) => Promise<string | undefined>;
}

/** The client asks for the name only once, and again only if that request has failed. */
export function tokenNameOf(requester: Requester, hasToken: boolean): Access["tokenName"] {
  let name: Promise<string | undefined> | undefined = hasToken ? undefined : Promise.resolve(undefined);
  return (options) =>
    (name ??= requester.call<TokenOut>("GET", "/token", options).then(
      ({ Name }) => Name ?? undefined,
      () => (name = undefined),
    ));
}

/** This value changes when the client notices that its cluster was restored from a backup. */
export function restoreOf(client: object | undefined): string | undefined {
  return accessOf(client)?.requester.transport.restore;
}

/** `Symbol.for` gives the same key in the copies of the SDK that `import` and `require` load. */
const accessKey = Symbol.for("slct.access");

/**
 * Attaches the access to a client, so that a copy of the client has it too. It is wrapped in a function, so that a
 * printed client shows no token.
 */
export function withAccess<C extends object>(access: Access, client: C): C {
  return Object.assign(client, { [accessKey]: () => access });
}

export function accessOf(client: object | undefined): Access | undefined {
  return (client as { [accessKey]?: () => Access } | undefined)?.[accessKey]?.();
}

/** The codecs of a worker: its own, or else those of its client. */
export function codecsOf({
  codec,
  client,
}: {
  readonly codec?: Codec | Codecs | undefined;
  readonly client?: object | undefined;
}): Codecs {
  return codec === undefined ? (accessOf(client)?.codecs ?? []) : codecList(codec);
}

/**
 * The stores in which a client finds the values that are not in the data of a run. A worker uses them with its own
 * codecs.
 */
export function storesOf(client: object | undefined): Pick<Coding, "store" | "histories"> {
  const { store, histories } = accessOf(client) ?? {};
  return { store, histories };
}

export function codingOf({ codecs, store, histories }: Access, { signal, timeoutMs, onRetry }: CallOptions): Coding {
  return { codecs, store, histories, recent: new Map(), options: { signal, timeoutMs, onRetry } };
}
