/**
 * Several commands in one entry (docs/decisions/035-shared-entries.md).
 *
 * Each command is a transaction of its own, and sees what the commands before it did. Readers see the changes of all
 * commands together, at the end.
 */
import type { Command } from "./command.ts";
import type { Applied, Effect, Outcome } from "./outcome.ts";
import { writeChanges, type Steps } from "./txn.ts";
import type { Changes, View } from "./view.ts";

export function* applyGroup(
  view: View,
  commands: readonly Command[],
  apply: (view: View, command: Command) => Steps<Applied>,
): Steps<Applied> {
  const layer = new Layer(view);
  const outcomes: Outcome[] = [];
  const effects: Effect[] = [];
  for (const command of commands) {
    const applied = yield* apply(layer, command);
    outcomes.push(applied.outcome);
    for (const effect of applied.effects) effects.push(effect);
    yield;
  }
  writeChanges(view, layer);
  return { outcome: { ok: true, answer: { kind: "group", outcomes } }, effects };
}

/** Changes that the view below does not have yet. */
class Layer implements View, Changes {
  readonly writes = new Map<string, unknown>();
  readonly created = new Set<string>();
  readonly #below: View;

  constructor(below: View) {
    this.#below = below;
  }

  get(key: string): unknown {
    return this.writes.has(key) ? this.writes.get(key) : this.#below.get(key);
  }

  put(key: string, value: unknown, isNew = false): void {
    if (isNew && !this.writes.has(key)) this.created.add(key);
    this.writes.set(key, value);
  }

  del(key: string): void {
    this.writes.set(key, undefined);
  }
}
