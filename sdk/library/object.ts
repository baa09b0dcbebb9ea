/**
 * Keyed objects: state that only the object's handlers change, one message at a time.
 *
 * An object is a run that receives messages in a loop, with its state as the carry. A message is a run too: it waits at
 * the object, and then for the reply. So a message can be started, called, delayed and deduplicated like every run, and
 * its key is the idempotency key.
 */
import type { Json } from "../../protocol/http/responses.ts";
import { Failure, isSlctError, SlctError } from "../values/errors.ts";
import { storedInput } from "../values/stored/json.ts";
import type { Raw, StoredInput, RunHeaders } from "../../runs/format/run.ts";
import { intercept } from "../values/intercept.ts";
import { unknownHandlerText } from "../../runs/format/pauses.ts";
import { inboxChannel, messageName, ownerOf } from "../../protocol/names.ts";
import { checkWorkflowName, runIdOf, type DefinitionRef } from "../values/reference.ts";
import { currentBody, inBody } from "../workflow/replay/body.ts";
import { checkOptions, type KindsOf } from "../values/options.ts";
import { storedHeaders } from "../values/start.ts";
import { type Accepting, type HandlerInput, type HandlerOutput } from "../workflow/accepts.ts";
import { isErrorOfLanguage, isOutcome } from "../workflow/replay/thrown.ts";
import type { LoopContext, RunContext } from "../workflow/context.ts";
import { define, type MigrationValues, type Definition } from "../workflow/definition.ts";
import { unlessClosed } from "../workflow/operations/effects.ts";
import { extended, type OwnContext } from "../workflow/replay/instance.ts";
import { objectKinds } from "../workflow/options.ts";
import { messageKeySeed } from "../../runs/format/random.ts";
import { takeKeysOfMessage } from "../workflow/operations/message-keys.ts";
import { wrapping } from "../workflow/guard/wrapping.ts";
import type { Message } from "../../runs/format/message.ts";

/** The `p` of a handler, with the key and the state of the object. */
export interface ObjectContext<State> extends RunContext {
  /** The key of this object. */
  readonly key: string;
  /**
   * The state of the object. Change or replace it. If the handler throws, its changes are rolled back.
   */
  state: State;
}

/** A function of an object. */
export type ObjectHandler<State> = ((o: ObjectContext<State>, input: never) => unknown) & Accepting;

/** The messages to one object. They are started, called and spawned like workflows. */
export type Messages<H> = { readonly [Name in keyof H]: DefinitionRef<HandlerInput<H[Name]>, HandlerOutput<H[Name]>> };

/** A kind of object. Made by {@link object}. */
export interface ObjectDefinition<H> {
  readonly name: string;
  /** For a worker: the workflows of the objects and of their messages. */
  readonly workflows: readonly Definition<never, unknown>[];
  /** The object with this key. The first message creates it. */
  of(key: string): Messages<H>;
}

/** The version of an object, and how to take over the state of earlier ones. */
export interface ObjectOptions<State> {
  /** Raise it when you change a handler. Existing keys switch to the new code between two messages. */
  readonly version: number | string;
  /** Converts the state of an earlier version. Default: the state stays as it is. */
  readonly migrate?: (old: { readonly version: string; readonly state: Json }) => State;
  /** The nodes refuse a message that no codec has encoded. Default: true if the worker encrypts. */
  readonly requireCodec?: boolean;
  /** The keys always follow from the message. Keep the option until each stored object has handled one more. */
  readonly idempotencyKeys?: "id";
}

interface Delivered extends Partial<StoredInput> {
  /** The seed of the idempotency keys of the handler. */
  readonly keys?: string;
  readonly handler: string;
  /** The ID of the promise that gets the reply. */
  readonly reply: string;
  /** The version that the sender knows. */
  readonly version?: string;
  /** The IDs of the objects that wait for the reply. */
  readonly callers?: readonly string[];
  /** This means the same as in the data of a run. */
  readonly raw?: Raw | undefined;
  readonly headers?: RunHeaders;
}

/**
 * Defines keyed objects.
 * ```ts
 * const counter = object("counter", { version: 1 }, {
 *   initial: () => 0,
 *   handlers: { add: (o, n: number) => (o.state += n) },
 * });
 * worker({ workflows: [...counter.workflows], endpoints });
 * await client.start(counter.of("alice").add, 5, { id: "request-17" });
 * ```
 * @throws SlctError `bad_id` unless the name is made of letters, digits, `_`, `-` and `.`
 * @see docs/sdk/objects.md#keyed-objects
 */
export function object<State, H extends { readonly [name: string]: ObjectHandler<State> }>(
  name: string,
  settings: ObjectOptions<State>,
  { initial, handlers }: { readonly initial: (key: string) => State; readonly handlers: H },
): ObjectDefinition<H> {
  checkWorkflowName(name);
  const { version: given, migrate, requireCodec } = settings;
  checkOptions(`object ${name}`, settings, objectKinds satisfies KindsOf<typeof settings>);
  const hasKeysOfId = settings.idempotencyKeys === "id";
  const live = wrapping(Object.values(handlers), (p: RunContext): Promise<never> =>
    closing(
      p,
      p.loop<State, never>(initial(p.info.key), (state, inner) => receive(inner, state, { handlers, hasKeysOfId })),
    ),
  );
  const ownOptions = { version: given, migrate: migrationOf(migrate), requireCodec };
  const own = { ...define<null, never>(name, ownOptions, live), eager: true as const };
  const options = { version: given, migrate: () => ({}), requireCodec };
  // runs/format/message.ts does the first turn of this function for most messages.
  const run = async (p: RunContext, { key, handler, input }: Message): Promise<Json> => {
    const { id } = p.spawn(own, null, { id: key });
    const reply = p.promise();
    try {
      const { raw, seed, retried } = (p as OwnContext).instance.run.origin.data;
      const more = { keys: messageKeySeed(seed, retried?.round), ...(raw && { raw }), ...storedHeaders(p.headers) };
      await p.send<Delivered>(inboxChannel(id), { handler, input, reply: reply.id, version, ...more });
    } catch (error) {
      if (isSlctError(error, "closed")) throw new Failure(`object ${id} has ended`, { code: "ended" });
      throw error;
    }
    return reply;
  };
  const messages = { ...define(messageName(name), options, run), mustEnd: true as const };
  const { version } = messages;
  const workflows = [own, messages] as readonly Definition<never, unknown>[];
  return {
    name,
    workflows,
    of: (key) => {
      const id = runIdOf(name, key);
      const refs = Object.entries(handlers).map(([handler, { accepts }]) => {
        const wrap = (input: Json): Json => ({ key, handler, input });
        const prefix = [key, handler, ""].map((part) => part.replace(/[%/]/g, encodeURIComponent)).join("/");
        return [
          handler,
          { name: messages.name, version, wrap, to: { id, prefix }, ...(accepts && { accepts }) },
        ] as const;
      });
      return Object.fromEntries(refs) as unknown as Messages<H>;
    },
  };
}

/** The state of an object is the carry of its loop. */
function migrationOf<State>(migrate: ObjectOptions<State>["migrate"]) {
  return ({ version, carry: state }: MigrationValues<Json>) =>
    state === undefined || migrate === undefined ? {} : { carry: migrate({ version, state }) as Json };
}

/**
 * Ends the object if its loop does, because somebody has cancelled it or closed its channel. Messages that wait, and later
 * ones, are told so.
 */
async function closing<T>(p: RunContext, loop: Promise<T>): Promise<T> {
  try {
    return await loop;
  } catch (error) {
    if (isOutcome(error)) unlessClosed(() => p.close(inboxChannel(p.info.id)));
    throw error;
  }
}

interface Receiver<State> {
  readonly handlers: { readonly [name: string]: ObjectHandler<State> };
  readonly hasKeysOfId: boolean;
}

/** The original `Promise.race`. During a turn, it refuses promises that are no operations. */
const firstOf = Promise.race.bind(Promise);

/** Handles one message. Returns the new state of the object. */
async function receive<State>(
  p: LoopContext,
  state: State,
  { handlers, hasKeysOfId }: Receiver<State>,
): Promise<State> {
  const { instance, leaveLoop, accept } = p as OwnContext;
  // An error of a branch that nobody awaits fails the message, not the object. A refusal does the same.
  const failure = new Promise<never>((_, reject) => (instance.onError = reject));
  failure.catch(() => undefined);
  const message: unknown = await p.recv(inboxChannel(p.info.id));
  // Anyone can send to the channel, and the object must outlive it.
  if (!isDelivered(message)) return state;
  const { handler: name, reply, version = p.info.version, callers = [], raw } = message;
  // A replay already has the stored headers, including the changes of interceptors.
  if (!instance.run.isReplay) instance.setHeaders(message.headers);
  takeKeysOfMessage(instance, { id: ownerOf(reply) ?? reply, keys: message.keys, hasKeysOfId });
  instance.callers = [...callers, p.info.id];
  const handler = Object.hasOwn(handlers, name) ? handlers[name] : undefined;
  if (handler === undefined && version !== p.info.version) {
    throw new SlctError("unknown_process", unknownHandlerText(p.info.id, { version: p.info.version, name }));
  }
  const own = { key: p.info.key, state: instance.values.copy(state, `the state of ${p.info.id}`) };
  const o: ObjectContext<State> = extended(p, own);
  // The iteration stops what a handler that has thrown leaves behind.
  const body = instance.bodies.begin((currentBody() ?? instance.bodies.main).scope, { isBranch: true });
  try {
    if (handler === undefined) throw new Failure(`${p.info.name} has no handler ${name}`, { code: "unknown_handler" });
    const schema = raw && !instance.run.isReplay && handler.accepts;
    const stored = { ...message, ...storedInput(message.input) };
    const input = instance.values.readInput(schema ? await accept(schema, stored) : stored);
    // The message may have failed already, and then its handler must not begin.
    await firstOf([failure, Promise.resolve()]);
    const { headers, isReplay } = instance.run;
    const call = { id: p.info.id, name: `${p.info.name}.${name}`, input, p: o, headers, isReplay };
    const execute = () => intercept(instance.settings.interceptors, "workflow", call, () => handler(o, input as never));
    const value = await firstOf([failure, inBody(body, execute)]);
    const work = instance.bodies.finish(body);
    if (work) await firstOf([failure, work]);
    // The state is checked here, so that a state that cannot be stored fails the message and not the object.
    const next = instance.values.copy((o.state ?? null) as State, `the state of ${p.info.id}`);
    instance.values.checkVars(o.vars);
    unlessClosed(() => p.resolve(reply, value));
    return next;
  } catch (error) {
    instance.bodies.end(body, "thrown");
    if (isErrorOfLanguage(error)) throw error;
    leaveLoop();
    unlessClosed(() => p.reject(reply, error instanceof Error ? error : new Failure(String(error))));
    if (p.signal.aborted) throw error;
    return state;
  }
}

function isDelivered(message: unknown): message is Delivered {
  const { handler, reply, callers = [] } = (message ?? {}) as { readonly [field: string]: unknown };
  return typeof handler === "string" && typeof reply === "string" && Array.isArray(callers);
}
