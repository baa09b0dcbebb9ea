/**
 * Reads the source of a workflow, and warns of what a test without a crash would not show.
 */
import { parse } from "acorn";
import { analyze } from "eslint-scope";
import { lostChanges } from "../../sdk/workflow/lost-changes.js";
import { unwrapped } from "../../sdk/workflow/wrapping.js";
import type { Runnable } from "../../sdk/worker/registry.js";
import { scopesOf } from "../../sdk/worker/source.js";
import { randomIds } from "./random-ids.js";

/** The findings are cached for each function, because `explore` starts hundreds of workers with the same code. */
const found = new WeakMap<object, readonly string[]>();

export function codeWarnings({ name, run }: Runnable): string[] {
  return unwrapped(run).flatMap((code) => {
    const messages = found.get(code) ?? messagesOf(code);
    found.set(code, messages);
    return messages.map((message) => `workflow ${name}: ${message}`);
  });
}

function messagesOf(code: object): string[] {
  const scopes = scopesOf(code, { parse, analyze });
  if (scopes === undefined) return [];
  return [...lostChanges(scopes).map(({ message }) => message), ...randomIds(scopes)];
}
