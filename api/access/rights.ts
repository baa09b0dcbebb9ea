/**
 * Decides which names a token may use. A prefix covers IDs of states and names of channels alike: all names that a
 * workflow called `order` uses begin with `order/`.
 */
import { SlctError } from "../../protocol/errors.ts";
import { selectsOf, type Command, type SpawnSpec } from "../../select/command.ts";
import type { Callback, SelectSpec } from "../../select/types.ts";
import { isTakeOfRun } from "./definitions.ts";
import type { Rights, Token } from "./tokens.ts";

/**
 * @param changes the request changes what it reads
 * @throws SlctError `forbidden`
 */
export function checkRead(
  { name, rights }: Pick<Token, "name" | "rights">,
  changes: boolean,
  ...used: readonly string[]
): void {
  if (rights.admin) return;
  const prefixes = changes ? rights.write : [...rights.read, ...rights.write];
  checkNames(prefixes, used, `${name} may not ${changes ? "write" : "read"}`);
}

/** @throws SlctError `forbidden` if the command names something that the token may not write */
export function checkCommand({ name, rights, isPerson }: Token, command: Command): void {
  if (rights.admin) return;
  checkNames(rights.write, namesIn(command), `${name} may not write`);
  // A callback acts with the rights of its setter for days, and a node knows those of a person only during a sign-in.
  if (isPerson && hasCallback(command))
    throw new SlctError(
      "forbidden",
      `${name} may not set a callback: that needs the token of a program, or the right admin.`,
    );
  // A select can do without names, but it still writes an entry to the log.
  if (rights.write.length === 0) throw new SlctError("forbidden", `The token ${name} has no right write.`);
}

/** @throws SlctError `forbidden` */
export function checkRight({ name, rights }: Token, right: "admin" | "metrics"): void {
  if (!rights.admin && !rights[right]) throw new SlctError("forbidden", `The token ${name} has no right ${right}.`);
}

/**
 * Checks the right to a large value, which has a namespace and no name. A right to any name in that namespace is
 * enough. The rights `start` and `signal` count as rights to write, because they may upload their values.
 * @param namespace without its colon. Empty: a right to any name at all is enough
 * @throws SlctError `forbidden`
 */
export function checkWithin(
  { name, rights }: Pick<Token, "name" | "rights">,
  right: "read" | "write",
  namespace: string,
): void {
  const space = namespace === "" ? "" : `${namespace}:`;
  const prefixes =
    right === "read" ? visibleTo({ rights }) : [...rights.write, ...(rights.start ?? []), ...(rights.signal ?? [])];
  if (rights.admin || prefixes.some((prefix) => prefix.startsWith(space) || space.startsWith(prefix))) return;
  const where = namespace === "" ? "" : ` in the namespace ${namespace}`;
  throw new SlctError(
    "forbidden",
    `The token ${name} may not ${right} large values: it has no right ${right}${where}.`,
  );
}

/** The refusal for a token that may read nothing. A session that only checks runs needs no right to write. */
export function sessionRefusal(name: string): SlctError {
  return new SlctError("forbidden", `The token ${name} may not open a session: it has no right read or write.`);
}

/** The rights that allow one kind of change, and only through its route for runs. */
export type NarrowRight = "start" | "signal";

/** Whether only this narrow right lets the token change the run. */
export function hasOnly(right: NarrowRight, rights: Rights | undefined, id: string): boolean {
  const covers = (prefix: string) => id.startsWith(prefix);
  return rights !== undefined && !rights.admin && rights[right]?.some(covers) === true && !rights.write.some(covers);
}

/** The token as one that may write the runs of its narrow right. Only the handlers of that right may act with it. */
export function widened(token: Token, right: NarrowRight): Token {
  const { rights } = token;
  const known = widenedTokens[right].get(token);
  if (known) return known;
  const wider = { ...token, rights: { ...rights, write: [...rights.write, ...(rights[right] ?? [])] } };
  widenedTokens[right].set(token, wider);
  return wider;
}

/** A token must stay the same object until its rights change, because guarded-node.ts compares tokens by identity. */
const widenedTokens = { start: new WeakMap<Token, Token>(), signal: new WeakMap<Token, Token>() };

/** The prefixes of the names that a response may show to the token. */
export function visibleTo({ rights }: Pick<Token, "rights">): readonly string[] {
  return rights.admin ? [""] : [...rights.read, ...rights.write];
}

function checkNames(prefixes: readonly string[], used: readonly string[], refusal: string): void {
  const other = used.find((one) => !prefixes.some((prefix) => one.startsWith(prefix)));
  if (other === undefined) return;
  const what = other === "" ? "all names: give a prefix" : JSON.stringify(other);
  throw new SlctError("forbidden", `The token ${refusal} ${what}.`);
}

/** Every state and channel that a command uses, except the limits for which definitions.ts checks the rights. */
export function namesIn(command: Command): readonly string[] {
  switch (command.kind) {
    case "put":
    case "patch": {
      const { id, make = [], close = [], own = [], disown = [], spawn = [], reopen = [] } = command;
      const names = [id, ...own, ...disown, ...reopen];
      if (command.kind === "put" && command.send) names.push(command.send.chan);
      if (command.kind === "put" && command.inherit !== undefined) names.push(command.inherit);
      for (const { atEnd } of [command, ...spawn]) for (const { chan } of atEnd ?? []) names.push(chan);
      for (const { chan, owner = chan } of make) names.push(chan, owner);
      for (const { limit } of command.rest ?? []) names.push(limit);
      for (const { chan } of close) names.push(chan);
      addChans(names, selectsOf(command));
      for (const one of spawn) {
        names.push(one.id, ...(one.own ?? []));
        addChans(names, one.selects);
      }
      return names;
    }
    case "select":
      return addChans([], [command]);
    case "make":
      return [command.chan, command.owner ?? command.chan];
    case "close":
    case "drop":
      return [command.chan];
    case "demand":
      return [command.prefix];
    case "beginHold":
    case "endHold":
      return [command.scope];
    case "delete":
    case "lock":
    case "unlock":
    case "pause":
    case "resume":
    case "callbackFailed":
      return [command.id];
    case "claim":
    case "hold":
      return command.ids;
    case "group":
    case "configure":
    case "convert":
    case "withdraw":
    case "forget":
    case "expire":
      throw new SlctError("forbidden", "Only the cluster itself does this.");
  }
}

function addChans(names: string[], selects: readonly Pick<SelectSpec, "cases">[]): string[] {
  for (const { cases } of selects)
    for (const one of cases) {
      if ((one.op === "recv" || one.op === "send") && one.chan !== null) names.push(one.chan);
      if (one.op === "send" && one.receipt !== undefined) names.push(one.receipt);
      if (one.op !== "take") continue;
      if (one.evict) names.push(one.evict.chan);
      if (!isTakeOfRun(one)) names.push(...one.needs.map(({ limit }) => limit));
    }
  return names;
}

/** How many states the command may create. */
export function createdBy(command: Command): number {
  if (command.kind !== "put" && command.kind !== "patch") return 0;
  return Number(isStart(command)) + (command.spawn?.length ?? 0);
}

/** Whether the command may create its own state. */
export function isStart(command: Command): boolean {
  return command.kind === "put" && command.lock === undefined;
}

interface WithCallback {
  readonly callback?: Callback | null;
  readonly spawn?: readonly SpawnSpec[];
}

export function hasCallback(command: Command): boolean {
  const { callback, spawn = [] } = command as Command & WithCallback;
  return Boolean(callback) || spawn.some((one) => one.callback);
}

/**
 * Adds the name of the token to the callbacks of the command, so that the responses of their receivers get its rights.
 */
export function signCallbacks<C extends Command>(command: C, { name: by, rights }: Token): C {
  if (rights.admin || !hasCallback(command)) return command;
  const sign = <T extends WithCallback>(one: T): T =>
    one.callback ? { ...one, callback: { ...one.callback, by } } : one;
  const { spawn } = command as WithCallback;
  return { ...sign(command as C & WithCallback), ...(spawn && { spawn: spawn.map(sign) }) };
}
