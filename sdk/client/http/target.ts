/** Where a client sends its requests, for a worker thread that has to send some by itself. */

export interface Target {
  /** The preferred endpoint is first. */
  readonly endpoints: readonly string[];
  readonly headers: Readonly<Record<string, string>>;
  /** The file that has the token of `headers`, and may have a newer one. */
  readonly tokenFile?: string | undefined;
  /** The proxy of the environment must not be used. */
  readonly isDirect: boolean;
  /** The node does not run, so nothing may be sent. */
  readonly isAway?: boolean;
}

/** The address of an embedded node, and its token. Both change each time that the node starts. */
export interface Address {
  readonly endpoint: string;
  readonly token: string;
}

/** The part of a transport that knows its target. */
interface Route {
  readonly target: Target | undefined;
  moveTo(address: Address | undefined): void;
}

interface Hidden {
  (): Target | undefined;
  readonly moveTo: Route["moveTo"];
  readonly listeners: Set<() => void>;
}

/** `Symbol.for` gives the same key in the copies of the SDK that `import` and `require` load. */
const key = Symbol.for("slct.target");

/** The property is not enumerable, because the headers have the token, and a client may be printed or copied. */
export function withTarget<C extends object>(route: Route, client: C): C {
  const moves = { moveTo: route.moveTo.bind(route), listeners: new Set<() => void>() };
  return Object.defineProperty(client, key, { value: Object.assign(() => route.target, moves) satisfies Hidden });
}

export function targetOf(client: object): Target | undefined {
  return hiddenOf(client)?.();
}

/** Sends all further attempts of the client to `address`. Without an address they fail unsent, and are retried. */
export function moveClient(client: object, address: Address | undefined): void {
  const hidden = hiddenOf(client);
  hidden?.moveTo(address);
  for (const listener of hidden?.listeners ?? []) listener();
}

/** @returns a function that removes the listener */
export function onMove(client: object, listener: () => void): () => void {
  const listeners = hiddenOf(client)?.listeners.add(listener);
  return () => listeners?.delete(listener);
}

function hiddenOf(client: object): Hidden | undefined {
  return (client as { [key]?: Hidden })[key];
}
