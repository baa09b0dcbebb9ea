/**
 * The kinds of the options that definitions and workflow code give. values/options.ts checks them.
 */
import { ambiguityOfRate } from "../../protocol/duration.ts";
import type { LimitKind } from "../../protocol/frozen/limits.ts";
import { parseBound } from "../../protocol/limits.ts";
import { runKinds } from "../values/start.ts";
import { anyText, anything, atLeast, callable, count, duration, either, group, kind } from "../values/options.ts";
import { flag, isRecord, listOf, oneOf, required, text, timeLimit, whole } from "../values/options.ts";
import type { Kind, KindsOf } from "../values/options.ts";
import type { NotedStepOptions, RetryPolicy, ScopeOptions, SpawnOptions, StepOptions } from "./context.ts";

const version = required(kind("a number or a text", (value) => Number.isFinite(value) || text.fits(value)));
const keep = oneOf("timeline", "result");
const idempotencyKeys = oneOf("id");
const schema = kind("a Standard Schema", (value) => "~standard" in Object(value));

/** Only a host gives such a default: see `Defaults` in limits.ts. */
const fieldDefault = kind("a text or a number", (value) => typeof value !== "object");

/** This checks only the form of a limit. limits.ts throws for a number or a rate that is out of range. */
function limitOf(limit: Kind): Kind {
  const members = {
    key: either(callable, text),
    limit: required(limit),
    name: text,
    keyField: text,
    weightField: text,
    weight: callable,
    full: oneOf("wait", "drop", "replace"),
    attempts: flag,
    keyDefault: fieldDefault,
    weightDefault: fieldDefault,
  };
  const one = either(limit, kind("`{ key, limit }`", isRecord));
  return { ...one, fits: (value) => [value].flat().every(one.fits), members };
}

export const limitOptionKinds = {
  concurrency: limitOf(kind("a number", (value) => typeof value === "number" || text.fits(value))),
  rate: {
    ...limitOf(kind(`a text such as "2/s"`, (value) => value === Infinity || text.fits(value))),
    ambiguity: (value: unknown) =>
      [value]
        .flat()
        .map((one) => ambiguityOfRate(isRecord(one) ? one["limit"] : one))
        .find(Boolean),
  },
};

export const objectKinds = { version, migrate: callable, requireCodec: flag, idempotencyKeys };
export const definitionKinds = {
  version,
  migrate: either(flag, callable),
  ...limitOptionKinds,
  timeout: timeLimit,
  priority: whole,
  keep,
  idempotencyKeys,
  requireCodec: flag,
};

/** Signals and requests are not checked here, because workflow.ts throws for one without a schema. */
export const workflowKinds = {
  ...definitionKinds,
  signals: anything,
  requests: anything,
  vars: schema,
  labels: listOf("names of variables", text),
};

const policyKinds: KindsOf<RetryPolicy> = {
  attempts: count,
  first: duration,
  max: duration,
  factor: atLeast(1),
  never: either(listOf("error codes", anyText), callable),
  exhausted: oneOf("fail", "pause"),
};

export const stepKinds: KindsOf<StepOptions> = { retry: group(policyKinds), timeout: timeLimit, heartbeat: timeLimit };
/** A limit of 0 would stop the step for good, because no operator can change it. */
function stepLimitOf(limitKind: LimitKind, is: string): Kind {
  const limit: Kind = {
    is,
    fits: (value) =>
      (typeof value === "number" || text.fits(value)) &&
      ![undefined, 0].includes(parseBound(limitKind, value as string)?.count as number),
    showsText: true,
  };
  const key = either(text, kind("a number", Number.isFinite));
  const weight = kind("a number from 0 on", (value) => Number.isFinite(value) && Number(value) >= 0);
  const members = { limit: required(limit), key, name: text, weight };
  const one = either(limit, kind("`{ limit, key }`", isRecord));
  return { ...limitOptionKinds[limitKind], ...one, fits: (value) => [value].flat().every(one.fits), members };
}

export const notedStepKinds: KindsOf<NotedStepOptions<never>> = {
  ...stepKinds,
  concurrency: stepLimitOf("concurrency", "a whole number from 1 on"),
  rate: stepLimitOf("rate", `a rate above 0, such as "2/s"`),
  notes: callable,
};

export const activityKinds = {
  ...stepKinds,
  ...limitOptionKinds,
  priority: whole,
  within: timeLimit,
  accepts: schema,
  result: schema,
  keep,
  requireCodec: flag,
};

export const spawnKinds: KindsOf<SpawnOptions> = { id: text, keys: text, ...runKinds };
export const scopeKinds: KindsOf<ScopeOptions> = { timeout: duration, cancel: oneOf("ignore") };
export const mapKinds = { concurrency: count };
export const machineKinds = { start: anything, states: anything, cancelled: callable };
