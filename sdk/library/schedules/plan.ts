/**
 * Makes the plan of a schedule from the arguments of `set`, and checks them.
 */
import { present } from "../../../protocol/frozen/present.ts";
import { labelsMax } from "../../../protocol/labels.ts";
import { nearest } from "../../../protocol/near.ts";
import { durationMs, isLimit, unambiguous } from "../../values/duration.ts";
import { fromStored, passing, storedInput } from "../../values/stored/json.ts";
import { wrapped } from "../../values/start.ts";
import type { DefinitionRef } from "../../values/reference.ts";
import type { MessageRef } from "../../values/start.ts";
import type { Target } from "./runs.ts";
import type { Plan } from "./scheduler.ts";
import { checkedTimes, type Timetable } from "./timetable.ts";

/** The times of a schedule, and what its runs carry. */
export interface ScheduleOptions extends Timetable {
  /** The labels of each run, to find it with `listStates`: at most 16. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** The headers of each run. Those that interceptors add to `set` are kept too, except for those of a trace. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /**
   * With false, `set` returns as soon as it is stored, and takes effect when a worker runs. Default: it waits for a
   * worker.
   */
  readonly wait?: boolean | undefined;
}

const optionNames = ["cron", "timeZone", "every", "overlap", "missed", "labels", "headers", "wait"];
/** The names that other schedulers give our options and values. */
const otherNames = new Map([
  ...["tz", "zone"].map((name) => [name, "timeZone"] as const),
  ...["pattern", "expression", "schedule"].map((name) => [name, "cron"] as const),
  ["interval", "every"],
  ["catchup", "missed"],
  ["buffer", "queue"],
  ["forbid", "skip"],
  ["replace", "cancel"],
]);
const everyMinMs = 1000;
/**
 * These are the service's limits. Without a check here, the service would refuse each run, long after `set` has
 * returned.
 */
const labelLimits = { count: labelsMax, nameBytes: 64, valueBytes: 256 };

/** @throws TypeError, RangeError */
/** An option that only a host gives: see {@link Plan.declared}. */
export const declaredBy = Symbol("declaredBy");

export function planOf<Input>(
  workflow: DefinitionRef<Input, unknown>,
  input: Input,
  options: ScheduleOptions & { readonly [declaredBy]?: Plan["declared"] },
): Plan {
  if (!isRecord(options)) throw new TypeError("`set` takes a name, a workflow, its input, and `cron` or `every`.");
  for (const name of Object.keys(options)) checkChoice("A schedule has no option", name, optionNames);
  const { labels, headers, wait = true, [declaredBy]: declared, ...given } = options;
  if (typeof wait !== "boolean") throw new TypeError(`\`wait\` must be true or false: ${shown(wait)}.`);
  checkTimes(given);
  checkTexts("headers", headers);
  checkLabels(labels);
  const times = named("cron", () => checkedTimes(given, Date.now()));
  const stored = wrapped(workflow, storedInput(input, "the input of a schedule"));
  return {
    process: targetOf(workflow),
    ...stored,
    input: fromStored(stored.input, passing),
    hasValue: true,
    times,
    ...present({ cron: times.cron === given.cron ? undefined : given.cron, labels, headers, declared }),
  };
}

function checkTimes({ cron, timeZone, every, overlap = "skip", missed = "one" }: Timetable): void {
  if ((cron === undefined) === (every === undefined)) throw new TypeError("A schedule needs either `cron` or `every`.");
  if (cron !== undefined && typeof cron !== "string") throw new TypeError(`\`cron\` must be a string: ${shown(cron)}.`);
  if (every !== undefined && named("every", () => durationMs(unambiguous(every))) < everyMinMs)
    throw new TypeError("`every` must be a second or longer. A number is milliseconds.");
  checkChoice("`overlap` cannot be", overlap, ["skip", "queue", "cancel", "allow"]);
  checkChoice("`missed` cannot be", missed, ["one", "all", "none"]);
  if (missed === "all" && overlap !== "allow")
    throw new TypeError(
      `\`missed: "all"\` needs \`overlap: "allow"\`: missed runs come at once, and "${overlap}" drops most of them.`,
    );
  if (timeZone === undefined) return;
  if (every !== undefined) throw new TypeError("`every` counts from 1970 in UTC. For a `timeZone`, use `cron`.");
  // An abbreviation such as IST stands for several zones.
  if (typeof timeZone !== "string" || /^(?!UTC|GMT)(?:[A-Z]{3})?$/i.test(timeZone))
    throw new TypeError(`\`timeZone\` cannot be ${shown(timeZone)}. Write a name such as "Europe/Berlin".`);
  zoneOf(timeZone);
}

/** @throws TypeError */
function zoneOf(timeZone: string): string {
  try {
    return new Intl.DateTimeFormat("en-US", { timeZone }).resolvedOptions().timeZone;
  } catch {
    const zones = Intl.supportedValuesOf("timeZone");
    const city = zones.find((zone) => zone.toLowerCase().endsWith(`/${timeZone.toLowerCase().replace(" ", "_")}`));
    const advice = suggestion(city ?? timeZone, zones) ?? 'Write a name such as "Europe/Berlin".';
    throw new TypeError(`\`timeZone\` cannot be ${shown(timeZone)}. ${advice}`);
  }
}

function targetOf(workflow: MessageRef): Target {
  if (!workflow) throw new TypeError(`The workflow of a schedule is ${shown(workflow)}.`);
  const { name, version, task, within, timeout, priority, isExternal, isUnpinned, isByName, to } = workflow;
  if (to) throw new TypeError("A schedule starts workflows, not messages.");
  if (version === undefined) throw new TypeError("Give `set` the definition that `workflow` returns.");
  return {
    name,
    version,
    task,
    within,
    isExternal,
    ...(isUnpinned && { isUnpinned, isByName }),
    ...present({ priority, timeout: isLimit(timeout) ? timeout : undefined }),
  } as Target;
}

/** The message leaves the value out, because a header can be a secret. */
function checkTexts(option: string, texts: unknown): void {
  if (texts === undefined) return;
  if (!isRecord(texts)) throw new TypeError(`\`${option}\` must be an object such as { tenant: "acme" }.`);
  for (const [name, value] of Object.entries(texts as object))
    if (typeof value !== "string") throw new TypeError(`\`${option}\`: ${shown(name)} must be a string.`);
}

function checkLabels(labels: ScheduleOptions["labels"]): void {
  checkTexts("labels", labels);
  const { count, nameBytes, valueBytes } = labelLimits;
  const fits = (text: string, max: number) =>
    !/[\p{Cc}\p{Cs}]/u.test(text) && new TextEncoder().encode(text).length <= max;
  const pairs = Object.entries(labels ?? {});
  if (pairs.length > count) throw new TypeError(`\`labels\`: a run has at most ${count}.`);
  for (const [name, value] of pairs) {
    if (name !== "" && !name.includes("=") && fits(name, nameBytes) && fits(value, valueBytes)) continue;
    const rule = `A name has 1 to ${nameBytes} bytes and no "=", a value at most ${valueBytes}, and neither a control character.`;
    throw new TypeError(`\`labels\`: ${shown(name)} is not valid. ${rule}`);
  }
}

function checkChoice(refusal: string, given: unknown, choices: readonly string[]): void {
  if (choices.includes(given as string)) return;
  const advice = suggestion(String(given), choices) ?? `Use one of ${choices.join(", ")}.`;
  throw new TypeError(`${refusal} ${shown(given)}. ${advice}`);
}

function suggestion(given: string, choices: readonly string[]): string | undefined {
  const meant = nearest(otherNames.get(given.toLowerCase()) ?? given, choices);
  return meant && `Did you mean ${shown(meant)}?`;
}

/** Puts the name of an option in front of the error of a parser. */
function named<T>(option: string, parse: () => T): T {
  try {
    return parse();
  } catch (cause) {
    const Kind = cause instanceof RangeError ? RangeError : TypeError;
    throw new Kind(`\`${option}\`: ${(cause as Error).message}`, { cause });
  }
}

function isRecord(value: unknown): boolean {
  return Object.prototype.toString.call(value) === "[object Object]";
}

function shown(value: unknown): string {
  return typeof value === "string" ? JSON.stringify(value) : String(value);
}
