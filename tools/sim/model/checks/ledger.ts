/**
 * Checks that no message is lost or doubled, from the records alone.
 *
 * Each value is sent once in a run, so it is in exactly one place: with its waiting sender, in a buffer, or in the
 * result of one receive.
 */
import type { Command } from "../../../../select/command.ts";
import type { Applied } from "../../../../select/outcome.ts";
import type { Raw, Result } from "../../../../select/types.ts";
import type { Records } from "./invariants.ts";
import { demand } from "../model-error.ts";
import { textOf } from "../world.ts";

const isEnd = ({ type }: { readonly type: string }) => type === "chan.deleted";

export class Ledger {
  /** Where each value was received: the place of that result in the order of all results. */
  readonly #received = new Map<string, number>();
  /** The values that are in buffers, each with its channel. */
  #buffered = new Map<string, string>();
  /** Values that were sent again after they had left: a PUT was written for an older version of the state. */
  readonly #again = new Set<string>();

  /** @throws ModelError when this entry has doubled or lost a value */
  check(entry: { readonly index: number; readonly command: Command }, applied: Applied, after: Records): void {
    for (const value of this.#sentBy(entry.command)) {
      if (!this.#received.has(value) && !this.#buffered.delete(value)) continue;
      this.#again.add(value);
    }
    const waiting = new Set<string>();
    const left = new Set<string>();
    const failed = new Set<string>();
    for (const { selects } of after.states.values()) {
      for (const { cases, result } of selects) {
        if (result) this.#receive(result);
        for (const [at, one] of cases.entries()) {
          const value = this.#sent(one);
          if (value === undefined) continue;
          if (!result) waiting.add(value);
          else if (result.index === entry.index && result.case === at) (result.ok ? left : failed).add(value);
        }
      }
    }
    this.#receivePlain(entry.command, applied, { left, failed });
    const deleted = new Set(applied.effects.flatMap((one) => (one.kind === "chan" && isEnd(one) ? [one.id] : [])));
    this.#settle(after, { waiting, left, failed }, deleted);
  }

  #receive(result: Result): void {
    const value = result.op === "recv" && result.ok ? this.#text(result.data) : undefined;
    if (value === undefined) return;
    const before = this.#received.get(value) ?? result.order;
    demand(before === result.order, `${value} was received twice`);
    this.#received.set(value, result.order);
  }

  #receivePlain(
    command: Command,
    { outcome, effects }: Applied,
    sent: { readonly left: Set<string>; readonly failed: Set<string> },
  ): void {
    for (const effect of effects) if (effect.kind === "answered") this.#receive(effect.result);
    if (!outcome.ok || outcome.repeated || outcome.answer.kind !== "result" || command.kind !== "select") return;
    const { result } = outcome.answer;
    this.#receive(result);
    const won = command.cases[result.case];
    const value = won && this.#sent(won);
    if (value !== undefined) (result.ok ? sent.left : sent.failed).add(value);
  }

  #settle(
    after: Records,
    sent: { readonly waiting: Set<string>; readonly left: Set<string>; readonly failed: Set<string> },
    deleted: ReadonlySet<string>,
  ): void {
    const buffered = new Map<string, string>();
    for (const [key, one] of after.values) {
      const value = this.#text((one as { readonly data?: Raw }).data);
      const [, chan = "", position] = key.split("\0");
      // The values of a deleted channel may stay for some entries, but nobody can receive them.
      if (value === undefined || Number(position) < (after.chans.get(chan)?.first ?? Infinity)) continue;
      demand(!this.#received.has(value), `${value} is received and still in a buffer`);
      demand(!buffered.has(value), `${value} is in a buffer twice`);
      buffered.set(value, chan);
    }
    for (const value of [...sent.waiting, ...sent.failed]) {
      const elsewhere = this.#received.has(value) || buffered.has(value);
      demand(!elsewhere, `${value} arrived although its sender did not proceed`);
    }
    for (const [value, chan] of this.#buffered) if (deleted.has(chan)) this.#buffered.delete(value);
    for (const value of [...sent.left, ...this.#buffered.keys()]) {
      demand(this.#received.has(value) || buffered.has(value), `${value} is lost`);
    }
    this.#buffered = buffered;
  }

  #sentBy(command: Command): readonly string[] {
    if (command.kind === "select") return command.cases.flatMap((one) => this.#sent(one) ?? []);
    if (command.kind !== "put" && command.kind !== "patch") return [];
    const [selects = [], send] =
      command.kind === "put" ? [command.selects, command.send] : [(command.force ?? command.amend) && command.add];
    const cases = [...selects.flatMap((one) => one.cases), ...(send ? [{ ...send, op: "send" }] : [])];
    return cases.flatMap((one) => this.#sent(one) ?? []);
  }

  #sent(one: { readonly op: string; readonly data?: Raw }): string | undefined {
    return one.op === "send" ? this.#text(one.data) : undefined;
  }

  /** Returns undefined for data that is not counted. */
  #text(data: Raw | undefined): string | undefined {
    const text = textOf(data);
    return text === undefined || this.#again.has(text) ? undefined : text;
  }
}
