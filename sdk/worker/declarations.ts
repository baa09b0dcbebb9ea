/**
 * Tells the cluster the timeouts, priorities and limits of this program's workflows and activities.
 */
import type { Codec } from "../values/codecs/codec.ts";
import { isOfScheduler } from "../values/codecs/encoded-values.ts";
import { hasOptions, isNamed, limitsIn, newestOf, ownerOf, type DefinitionOut } from "../../protocol/definitions.ts";
import type { NamedLimit } from "../../protocol/definitions.ts";
import { boundText, readRuleId, ruleId } from "../../protocol/frozen/limits.ts";
import type { Client } from "../client.ts";
import { accessOf, restoreOf } from "../client/runs/access.ts";
import type { Clock } from "../client/clock.ts";
import { declareDefinitions, definitionsOfType } from "../client/runs/limits.ts";
import type { CallOptions } from "../client/http/request.ts";
import type { Implementation } from "../library/activity.ts";
import type { AnyDefinition } from "../workflow/definition.ts";
import { isSlctError } from "../values/errors.ts";
import { ownRequest, type ClientInterceptor } from "../values/intercept.ts";
import { optionsOf } from "../values/start.ts";
import type { Runnable } from "./registry.ts";

type Warn = (message: string) => void;
type Named = Pick<DefinitionOut, "Type" | "Version" | "Activity">;
type DeclareOptions = CallOptions & { readonly worker?: string | undefined };

function isFor(definition: DefinitionOut, name: Named): boolean {
  return definition.Type === name.Type && isNamed(definition, name);
}

export class Declarations {
  readonly #all: readonly DefinitionOut[];
  readonly #warn: Warn;
  readonly #interceptors: readonly ClientInterceptor[];
  /** The workflows and activities that have limits. */
  readonly limited: readonly string[];
  readonly hasOptions: boolean;
  /**
   * The stored definitions that this worker's runs must follow instead of the code, because they have stops, or the
   * limits of newer workers.
   */
  #overruling: readonly DefinitionOut[] = [];
  #underWay: Promise<unknown> | undefined;

  constructor(
    definitions: readonly Runnable[],
    activities: readonly Implementation[],
    { warn, interceptors, codec }: Surroundings,
  ) {
    const encrypts = codec !== undefined && codec.encrypts !== false;
    const workflows = (definitions as readonly AnyDefinition[])
      .filter((one) => !one.hostedQueue)
      .map((one) => definitionOf(one, { Version: one.version }, encrypts));
    const tasks = activities.map(({ activity }) =>
      definitionOf(
        { ...activity, accepts: activity.options.accepts, requireCodec: activity.options.requireCodec },
        { Activity: activity.activity },
        encrypts,
      ),
    );
    this.#all = withStrictest([...workflows, ...tasks], warn);
    this.#warn = warn;
    this.#interceptors = interceptors;
    this.limited = [...new Set(this.#all.filter(({ Limits }) => Limits.length > 0).map(ownerOf))];
    this.hasOptions = this.#all.some(hasOptions);
  }

  /** Stores the definitions in the cluster. */
  declare(client: Client, options: DeclareOptions): Promise<void> {
    const declared = this.#declare(client, options);
    this.#underWay ??= declared.catch(() => undefined);
    return declared;
  }

  /** Whether newer workers have declared other limits, so that the limits of this worker are not stored yet. */
  get isOld(): boolean {
    return this.#overruling.some((stored) => this.#differs(stored));
  }

  /** Whether a stored definition overrules the code of any run. That is known after the first declaration. */
  async isOverruled(): Promise<boolean> {
    await this.#underWay;
    return this.#overruling.length > 0;
  }

  /**
   * The stored definition that overrules this one. It is read again each time, because a stop can end at any moment.
   */
  async overruling(client: Client, name: Named): Promise<DefinitionOut | undefined> {
    const known = this.#overruling.find((one) => isFor(one, name));
    const access = accessOf(client);
    if (known === undefined || access === undefined) return known;
    const list = await ownRequest(this.#interceptors, () => definitionsOfType(access, name.Type));
    const stored = list.find((one) => isFor(one, name) && (one.Stops !== undefined || this.#differs(known)));
    this.#overruling = [...this.#overruling.filter((one) => !isFor(one, name)), ...(stored ? [stored] : [])];
    return stored;
  }

  #differs(stored: DefinitionOut): boolean {
    const own = this.#all.findLast((one) => isFor(stored, one));
    return own !== undefined && JSON.stringify(own.Limits) !== JSON.stringify(stored.Limits);
  }

  async #declare(client: Client, options: DeclareOptions): Promise<void> {
    const access = accessOf(client);
    if (access === undefined) throw new TypeError("the client must be one that createClient has made");
    try {
      const stored = await ownRequest(this.#interceptors, () => declareDefinitions(access, this.#all, options));
      for (const own of highestOf(this.#all)) this.#warnOfHigher(own, stored);
      const ofCode = stored.filter((one) => this.#all.some((own) => isFor(one, own)));
      this.#overruling = ofCode.filter((one) => one.Stops !== undefined || this.#differs(one));
      for (const one of this.#overruling) this.#warnOfOverruling(one);
    } catch (error) {
      if (!isSlctError(error, "forbidden", "too_many")) throw error;
      // Only limits need a warning. The first worker of a run applies its timeout and its priority in any case.
      if (this.limited.length > 0)
        this.#warn(
          `the limits of ${this.limited.join(", ")} are not declared, so nobody can change them: ${error.message}`,
        );
    }
  }

  #warnOfOverruling(stored: DefinitionOut): void {
    const owner = ownerOf(stored);
    if (this.#differs(stored))
      this.#warn(`newer workers have declared other limits for ${owner}. Those count until these workers are gone`);
    for (const { Limit, Field, Keys } of stored.Stops ?? []) {
      const name = readRuleId(Limit)?.name;
      this.#warn(
        Keys && Field === undefined
          ? `an operator has stopped keys of the limit ${name}, but this code of ${owner} cannot compute them, so their runs start`
          : `an operator has stopped the limit ${name}, so runs of ${owner} wait although this code lacks it. Run: slct limit ls`,
      );
    }
  }

  #warnOfHigher(own: DefinitionOut, stored: readonly DefinitionOut[]): void {
    const { Type, Version, Limits } = highestLike(own, stored) ?? own;
    if (Version === own.Version || JSON.stringify(Limits) === JSON.stringify(own.Limits)) return;
    this.#warn(
      `the limits of ${Type} have the values of version ${Version}, and this worker has version ${own.Version}. ` +
        `After a rollback, run: slct definition rm ${Type} ${Version}`,
    );
  }
}

type Source = Pick<AnyDefinition, "name" | "timeout" | "priority" | "limits"> & {
  readonly accepts?: object | undefined;
  readonly requireCodec?: boolean | undefined;
};

interface Surroundings {
  readonly warn: Warn;
  readonly interceptors: readonly ClientInterceptor[];
  /** The codec with which the worker writes. */
  readonly codec: Codec | undefined;
}

function definitionOf(
  source: Source,
  name: Pick<DefinitionOut, "Version" | "Activity">,
  encrypts: boolean,
): DefinitionOut {
  // A schedule is checked against the workflow that it starts, and its own messages have readable parts.
  const { requireCodec = encrypts && !isOfScheduler(source.name) } = source;
  const { timeoutMs, priority } = optionsOf(source);
  return {
    Type: source.name,
    ...name,
    Timeout: timeoutMs && timeoutMs / 1000,
    Priority: priority,
    Schema: source.accepts && true,
    RequireCodec: requireCodec || undefined,
    Limits: source.limits?.declared?.map(({ defined }) => defined) ?? [],
  };
}

function highestLike({ Type, Activity }: DefinitionOut, all: readonly DefinitionOut[]): DefinitionOut | undefined {
  const ofType = all.filter((one) => one.Type === Type);
  return newestOf(ofType, Activity);
}

function highestOf(all: readonly DefinitionOut[]): DefinitionOut[] {
  return all.filter((one) => one === highestLike(one, all));
}

/** If definitions of one worker give a shared limit different values, the lowest one counts. */
function withStrictest(all: readonly DefinitionOut[], warn: Warn): DefinitionOut[] {
  const highest = highestOf(all);
  const perMs = ({ bound }: NamedLimit) => (bound.count ?? Infinity) / (bound.periodMs ?? 1);
  const strictest = new Map<string, NamedLimit & { readonly owner: string }>();
  for (const limit of highest.flatMap((one) => limitsIn(one).map((own) => ({ ...own, owner: ownerOf(one) })))) {
    const other = strictest.get(ruleId(limit)) ?? limit;
    strictest.set(ruleId(limit), perMs(other) <= perMs(limit) ? other : limit);
    if (boundText(other.bound) === boundText(limit.bound)) continue;
    const values = [other, limit].map(({ bound, owner }) => `${boundText(bound)} in ${owner}`).join(" and ");
    warn(`the ${limit.kind} limit ${limit.name} is ${values}: the lower one counts`);
  }
  const lowered = (limit: NamedLimit) => ({
    ...limit.defined,
    Value: boundText((strictest.get(ruleId(limit)) ?? limit).bound),
  });
  return all.map((one) => (highest.includes(one) ? { ...one, Limits: limitsIn(one).map(lowered) } : one));
}

/** The pause after a declaration that has failed, or that must wait for the end of newer workers. */
const pauseMs = 5000;

export interface Declaring {
  /**
   * Only a worker with limits has this promise. It resolves when the cluster has the limits, or a request has failed.
   */
  readonly begun: Promise<void> | undefined;
  /** Call this after responses of the cluster, because they tell when it was restored. */
  heard(): void;
  stop(): void;
}

/** Declares the definitions of a worker, until that succeeds. */
export function startDeclaring(
  { declarations, clock }: { readonly declarations: Declarations; readonly clock: Clock },
  client: Client,
  worker: string | undefined,
): Declaring {
  const controller = new AbortController();
  const { signal } = controller;
  const hasLimits = declarations.limited.length > 0;
  let begin = (): void => undefined;
  let cancelRetry = (): void => undefined;
  /** The restore that the cluster reported when it stored the definitions. A later restore may have removed them. */
  let declaredIn: { readonly restore: string | undefined } | undefined;
  const retryAfter = (ms: number) => {
    if (signal.aborted) return;
    cancelRetry = clock.after(ms, attempt);
  };
  const declare = async () => {
    await declarations.declare(client, { signal, onRetry: begin, worker });
    declaredIn = { restore: restoreOf(client) };
    // The worker keeps declaring: if the newer workers disappear, this is a rollback, and its limits must count.
    if (declarations.isOld) retryAfter(pauseMs);
    begin();
  };
  const attempt = () => {
    cancelRetry();
    declaredIn = undefined;
    declare().catch(() => {
      begin();
      retryAfter(pauseMs);
    });
  };
  queueMicrotask(attempt);
  return {
    begun: hasLimits ? new Promise<void>((resolve) => (begin = resolve)) : undefined,
    heard() {
      if (declaredIn !== undefined && declaredIn.restore !== restoreOf(client)) attempt();
    },
    stop: () => {
      controller.abort();
      cancelRetry();
    },
  };
}
