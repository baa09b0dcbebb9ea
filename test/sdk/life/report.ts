/**
 * Prints a story that has broken an invariant: for people, and as data for a pinned story.
 */
import { valueText } from "./application.js";
import { invariants } from "./model.js";
import type { Outcome } from "./play.js";
import { limitId, type Action, type Definition, type Limit } from "./story.js";

export function reportOf({ story, seconds, violation }: Outcome): string {
  if (violation === undefined) return "No invariant is broken.";
  const { definitions, hasCodec } = story.setting;
  const [invariant] =
    Object.entries<readonly string[]>(invariants).find(([, rules]) => rules.includes(violation.rule)) ?? [];
  const line = (second: number | undefined, text: string) => `${String(second).padStart(6)} s  ${text}`;
  return [
    `Invariant ${invariant}. The rule "${violation.rule}" is broken.`,
    ...Object.entries(definitions).map(([name, definition]) => `  ${name}: ${definitionText(definition)}`),
    ...(hasCodec ? ["  Clients and workers have a codec."] : []),
    ...story.actions.map((action, at) => line(seconds[at], actionText(action))),
    line(violation.second, `=> ${violation.text}`),
    `After its last action, a story waits 10 s and then removes every reason to wait. As data: ${JSON.stringify(story)}`,
  ].join("\n");
}

function definitionText({ limits = [], ...options }: Definition): string {
  return [...limits.map(limitText), membersText(options)].filter(Boolean).join("; ") || "no options";
}

function limitText(limit: Limit): string {
  const { isWeighed, hasFields, full, since } = limit;
  return `${limitId(limit)} ${valueText(limit, limit.value)} ${membersText({ isWeighed, hasFields, full, since })}`.trim();
}

function actionText(action: Action): string {
  if (action.kind === "wait") return `wait ${action.seconds} s`;
  if (action.kind === "start") {
    const { kind, workflow, key, way, job, ...options } = action;
    return `${kind} ${workflow}/${key} (${way}) ${membersText({ ...options, ...job })}`;
  }
  if (action.kind === "steer") {
    const { verb, run, byHttp, mends, key, from } = action;
    return `${verb} ${run} ${membersText({ byHttp, mends, key, from })}`;
  }
  const { kind, ...members } = action;
  return `${kind} ${membersText(members)}`;
}

/** Such as `tenant=a fails child=(workflow=sync)`. */
function membersText(members: object): string {
  const textOf = ([name, value]: [string, unknown]) => {
    if (value === true) return name;
    if (Array.isArray(value)) return `${name}=[${value.join(", ")}]`;
    return typeof value === "object" && value ? `${name}=(${membersText(value)})` : `${name}=${value as string}`;
  };
  const given = Object.entries(members).filter(([, value]) => value !== undefined);
  return given.map(textOf).join(" ");
}
