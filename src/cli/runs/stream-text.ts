/**
 * Prints the values of a stream. Strings follow each other as text, and any other value has a line of JSON.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import { plainOf } from "../output/json.ts";
import { supersedes, type Published } from "../../../sdk/client.ts";
import { noteOf } from "../errors.ts";
import type { Output } from "../output/output.ts";

interface Printed {
  readonly first: Published<Json>;
  count: number;
}

export class StreamText {
  readonly #out: Output;
  /** The values that are not void, by attempt. */
  readonly #printed = new Map<string, Printed>();
  #isInLine = false;

  constructor(out: Output) {
    this.#out = out;
  }

  get isEmpty(): boolean {
    return this.#printed.size === 0;
  }

  async add(one: Published<Json>): Promise<void> {
    const { offset, value, step, stepName, attempt, run, voids } = one;
    const key = `${step} ${attempt}`;
    if (voids || !this.#printed.has(key)) await this.#noteVoids(one);
    const printed = this.#printed.get(key) ?? { first: one, count: 0 };
    this.#printed.set(key, printed);
    printed.count += 1;
    const Value = plainOf(value);
    if (this.#out.format === "json") {
      const origin = { Step: step, StepName: stepName, Attempt: attempt, Run: run, ...(voids && { Voids: voids }) };
      return this.#out.json({ Offset: offset, Value, ...origin });
    }
    if (typeof value === "string") return this.#text(value);
    await this.endLine();
    return this.#out.json(Value);
  }

  async endLine(): Promise<void> {
    if (this.#isInLine) await this.#text("\n");
  }

  #text(text: string): Promise<void> {
    if (text !== "") this.#isInLine = !text.endsWith("\n");
    return this.#out.write(text.replace(/[^\n\t]+/g, (part) => this.#out.plain(part)));
  }

  async #noteVoids(later: Published<Json>): Promise<void> {
    for (const [key, { first, count }] of this.#printed) {
      if (!supersedes(later, first)) continue;
      this.#printed.delete(key);
      await this.endLine();
      const step = first.stepName === "" ? "a step" : `step ${JSON.stringify(first.stepName)}`;
      const values = count === 1 ? "the value" : `the ${count} values`;
      this.#out.warn(noteOf(`a retry voids ${values} that attempt ${first.attempt} of ${step} has published above`));
    }
  }
}
