/**
 * Checks the values that the code of one run gives to be stored, at the line that gives them.
 */
import { hasQuirk, isRecorded, step, type Run, type Vars } from "../interpreter/for-code.js";
import type { Json } from "../../protocol/responses.js";
import { copyOfInput, checkPlain, eachConverted, isDate, store, toPlainJson } from "../values/json.js";
import { plainCopy } from "../values/plain.js";
import type { Stored } from "../../runs/format/run.js";
import { unwatched } from "./guard.js";
import type { Settings } from "./settings.js";

export class Values {
  readonly #run: Run;
  readonly #settings: Settings;
  /** The JSON of each variable that is stored or has passed the check. */
  #vars: ReadonlyMap<string, string | undefined>;

  constructor(run: Run, settings: Settings) {
    this.#run = run;
    this.#settings = settings;
    this.#vars = textsOf(settings.vars);
  }

  /**
   * Checks a value for `Data` or the journal. The rules are looser with a codec, because the service does not parse
   * what a codec has written.
   * @throws SlctError `not_durable`
   */
  stored(given: unknown, what: string): Stored {
    return this.#stored(given, what, !this.#settings.isEncoded);
  }

  /**
   * Checks a value for an inbox or a promise.
   * @throws SlctError `not_durable`
   */
  message(given: unknown, what: string): Stored {
    return this.#stored(given, what, true);
  }

  #stored(given: unknown, what: string, isPlain: boolean): Stored {
    const copy = plainCopy(given);
    if (copy !== undefined) return { value: copy };
    const stored = this.#checked(given, (value) => {
      const made = store(value, what, "not_durable");
      if (isPlain) checkPlain(made.value, what);
      return made;
    });
    this.#warnOfConversion(given, what, !hasQuirk(this.#run, "dateStrings"));
    return stored;
  }

  /**
   * Checks a value for a channel, whose values are bare JSON.
   * @throws SlctError `not_durable`
   */
  plain(given: unknown, what: string): Json {
    const copy = plainCopy(given);
    if (copy !== undefined) return copy;
    const json = this.#checked(given, (value) => toPlainJson(value, what));
    this.#warnOfConversion(given, what, false);
    return json;
  }

  /** A stored value as the code of this run may see it. */
  visible<S extends Stored>(stored: S): S {
    return !hasQuirk(this.#run, "dateStrings") || stored.dates === undefined ? stored : { ...stored, dates: undefined };
  }

  /**
   * Checks the input of a child.
   * @param isMessage the input reaches its object through a channel
   * @throws SlctError `not_durable`
   */
  input(given: unknown, isMessage: boolean): unknown {
    const plain = plainCopy(given);
    if (plain !== undefined) return plain;
    const what = "the input of a run";
    return this.#checked(given, (value) => {
      const copy = copyOfInput(value, what, "not_durable");
      if (isMessage || !this.#settings.isEncoded) checkPlain(copy, what);
      return copy;
    });
  }

  /** Checks the variables that have changed, and removes a wrong one. @throws SlctError `not_durable` */
  checkVars(vars: Record<string, unknown>): void {
    const texts = textsOf(vars);
    for (const [name, text] of texts) {
      if (text !== undefined && text === this.#vars.get(name)) continue;
      try {
        toPlainJson(vars[name], `p.vars.${name}`);
      } catch (error) {
        delete vars[name];
        throw error;
      }
    }
    this.#vars = texts;
  }

  #checked<T>(value: unknown, check: (value: unknown) => T): T {
    try {
      return check(value);
    } catch (error) {
      const text = hasQuirk(this.#run, "looseValues") && isRecorded(this.#run) ? textOf(value) : undefined;
      if (text !== undefined) return check(JSON.parse(text));
      step(this.#run, { kind: "valueRefused" });
      throw error;
    }
  }

  /**
   * Warns of a value that comes back as its JSON. Refusing it would break programs that work with the string of a
   * `Date`.
   */
  #warnOfConversion(value: unknown, what: string, keepsDate: boolean): void {
    if (this.#run.isReplay) return;
    const { workflow, warn } = this.#settings;
    const kinds = new Set<string>();
    eachConverted(value, (one, path) => {
      const kind = (one.constructor as { name: string } | undefined)?.name ?? "Object";
      if (kind === "Object" || kinds.has(kind) || (keepsDate && isDate(one))) return;
      kinds.add(kind);
      const place = path.length === 0 ? "" : ` (at "${path.at(-1)}")`;
      const text = `workflow ${workflow.name}: ${what} has a ${kind}${place}, which comes back as its JSON, whatever its type says`;
      unwatched(() => warn(text, `${kind} in ${workflow.name}`));
    });
  }
}

function textsOf(vars: Vars | Record<string, unknown>): ReadonlyMap<string, string | undefined> {
  return new Map(Object.entries(vars).map(([name, value]) => [name, textOf(value)]));
}

function textOf(value: unknown): string | undefined {
  try {
    return JSON.stringify(value);
  } catch {
    return undefined;
  }
}
