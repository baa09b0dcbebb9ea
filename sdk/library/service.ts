/**
 * Services: stateless handlers under one name.
 *
 * Each handler is a workflow called `service.handler`, so it is durable and can be started, called, delayed and
 * deduplicated.
 */
import { checkWorkflowName } from "../values/reference.ts";
import type { Accepting, HandlerInput, HandlerOutput } from "../workflow/accepts.ts";
import type { RunContext } from "../workflow/context.ts";
import { define, type Definition, type DefinitionOptions } from "../workflow/definition.ts";
import { wrapping } from "../workflow/guard/wrapping.ts";

/** A function of a service. */
export type ServiceHandler = ((p: RunContext, input: never) => unknown) & Accepting;

/** Handlers under one name. Made by {@link service}. */
export interface ServiceDefinition<H> {
  readonly name: string;
  /** For a worker: the workflows of the handlers. */
  readonly workflows: readonly Definition<never, unknown>[];
  /** The handlers as workflows, to start, call or spawn. */
  readonly handlers: { readonly [Name in keyof H]: Definition<HandlerInput<H[Name]>, HandlerOutput<H[Name]>> };
}

/**
 * Defines a group of stateless handlers. Each is a workflow with the name `service.handler`.
 * ```ts
 * const mail = service("mail", { version: 1 }, {
 *   welcome: async (p, address: string) => p.step("send", () => send(address)),
 * });
 * await p.call(mail.handlers.welcome, "a@example.org");
 * ```
 * @throws SlctError `bad_id` unless the names are made of letters, digits, `_`, `-` and `.`
 * @see docs/sdk/objects.md#the-http-gateway
 */
export function service<H extends { readonly [name: string]: ServiceHandler }>(
  name: string,
  options: Pick<DefinitionOptions<null>, "version" | "keep">,
  handlers: H,
): ServiceDefinition<H> {
  checkWorkflowName(name);
  const made = Object.entries(handlers).map(([handler, run]) => {
    const own = wrapping([run], (p: RunContext, input: never) => Promise.resolve(run(p, input)));
    const definition = define<never, unknown>(`${name}.${handler}`, options, own);
    return [handler, { ...definition, ...(run.accepts && { accepts: run.accepts }) }] as const;
  });
  const workflows = made.map(([, definition]) => definition);
  return {
    name,
    workflows,
    handlers: Object.fromEntries(made) as unknown as ServiceDefinition<H>["handlers"],
  };
}
