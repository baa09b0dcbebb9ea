/**
 * Tells the service the limits of this program's definitions, and remembers their rules.
 */
import { boundText, gateChannel, gateId, isGate, readGateId, ruleId } from "../../protocol/limits.js";
import type { DeclaredRule, LimitName, Rule } from "../../protocol/limits.js";
import { isOlder } from "../../protocol/serves.js";
import type { Client } from "../client.js";
import type { Clock } from "../client/clock.js";
import type { CallOptions } from "../client/request.js";
import type { Implementation } from "../library/activity.js";
import type { Declared } from "../process/limits.js";
import { unless } from "../values/errors.js";
import type { Runnable } from "./registry.js";

type Warn = (message: string) => void;

/** A run may start under a rule that has changed so long ago. */
const staleMsMax = 1000;

export class Rules {
  /** By the IDs of their rules. */
  readonly #declared = new Map<string, Declared>();
  /** All its workflows and activities, also those without limits. */
  readonly #owners: readonly string[];
  readonly #known = new Map<string, Rule>();
  readonly #readAt = new Map<string, number>();
  readonly #warn: Warn;

  constructor(processes: readonly Runnable[], activities: readonly Implementation[], warn: Warn) {
    const names = activities.map(({ activity: { queue, activity } }) => `${queue}:${activity}`);
    this.#owners = [...processes.map(({ name }) => name), ...names];
    this.#warn = warn;
    const versions = processes.toSorted((one, other) => (isOlder(one.version, other.version) ? -1 : 0));
    for (const { limits } of [...versions, ...activities.map(({ activity }) => activity)])
      for (const limit of limits?.declared ?? []) this.#add(limit);
  }

  /** Of the versions of a workflow the newest counts, and of definitions that share a limit the strictest. */
  #add(limit: Declared): void {
    const other = this.#declared.get(ruleId(limit));
    const isShared = other !== undefined && other.owner !== limit.owner;
    const perMs = ({ bound }: Declared) => (bound.count ?? Infinity) / (bound.periodMs ?? 1);
    this.#declared.set(ruleId(limit), isShared && perMs(other) <= perMs(limit) ? other : limit);
    if (!isShared || boundText(other.bound) === boundText(limit.bound)) return;
    const values = [other, limit].map(({ bound, owner }) => `${boundText(bound)} in ${owner}`).join(" and ");
    this.#warn(`the ${limit.kind} limit ${limit.name} is ${values}: the lower one counts`);
  }

  get hasLimits(): boolean {
    return this.#declared.size > 0;
  }

  of(limit: LimitName): Rule | undefined {
    return this.#known.get(ruleId(limit));
  }

  /** A gate has got this rule. */
  learn(rule: Rule): void {
    const [id, { kind, name, number, declared }] = [ruleId(rule), rule];
    const own = this.#declared.get(id);
    const known = this.#known.get(id);
    if (own === undefined || (known && known.number >= number)) return;
    this.#known.set(id, rule);
    if (known && boundText(own.bound) !== boundText(declared))
      this.#warn(
        `a newer worker has set the ${kind} limit ${name} to ${boundText(declared)}; this one has ${boundText(own.bound)}`,
      );
  }

  /** Reads a rule that may have been lowered since a run has passed. Only the workers that run its gates would hear of it. */
  async refresh(
    limit: LimitName,
    client: Client,
    { passedAt, nowMs }: Record<"passedAt" | "nowMs", number>,
  ): Promise<void> {
    const id = ruleId(limit);
    if (nowMs - Math.max(passedAt, this.#readAt.get(id) ?? 0) <= staleMsMax) return;
    const state = await client.getState(id, { journal: false }).catch(unless("not_found"));
    if (state) this.learn(state.Data as unknown as Rule);
    this.#readAt.set(id, nowMs);
  }

  /** @returns the rules of its definitions, also of limits that they no longer have. None if the token may not read them */
  async declare(client: Client, options: CallOptions): Promise<readonly DeclaredRule[]> {
    const asked = client.declareLimits([...this.#declared.values()], this.#owners, options);
    const rules = (await asked.catch(unless("forbidden"))) ?? [];
    for (const { rule } of rules) this.#known.set(ruleId(rule), rule);
    return rules;
  }
}

/** Pause after a declaration that has failed. */
const pauseMs = 5000;

/**
 * Declares the limits of a worker, until that succeeds.
 * @returns `begun`: for a worker with limits, it resolves when the service has them or a request has failed
 */
export function startDeclaring({ rules, clock }: { rules: Rules; clock: Clock }, client: Client, onRules: () => void) {
  const controller = new AbortController();
  const { signal } = controller;
  let begin = (): void => undefined;
  let cancel = (): void => undefined;
  const begun = rules.hasLimits ? new Promise<void>((resolve) => (begin = resolve)) : undefined;
  const declare = async () => {
    const declared = await rules.declare(client, { signal, onRetry: begin }).finally(begin);
    if (declared.length > 0) onRules();
    for (const { rule, isNew } of declared) if (isNew) await wakeEarlierGates(client, rule, signal);
  };
  const attempt = () => void declare().catch(() => signal.aborted || (cancel = clock.after(pauseMs, attempt)));
  queueMicrotask(attempt);
  return { begun, stop: () => (controller.abort(), cancel()) };
}

/** A gate of 0.2.0 does not wait for rules. A message that says nothing brings it to a worker, which takes it over. */
async function wakeEarlierGates(client: Client, rule: Rule, signal: AbortSignal): Promise<void> {
  const prefix = gateId(rule, undefined).split("/", 3).join("/");
  for await (const { ID, Data } of client.states({ prefix, data: true, signal })) {
    const limit = !isGate(Data) && readGateId(ID);
    if (limit && ruleId(limit) === ruleId(rule))
      await client.send(gateChannel(ID, "priority"), 0, { signal }).catch(unless("not_ready"));
  }
}
