/**
 * Counts for many seeds which rules they break, and how often each verb was refused.
 */
import { offersSetAside, type History } from "./history.ts";
import { verbs } from "./case.ts";
import { ruleNames, type RuleName, type Verdict } from "./judge.ts";

const shownSeedsMax = 8;

export class Summary {
  readonly #broken = new Map<RuleName, number[]>();
  readonly #tries = new Map<string, { tried: number; refused: number }>();
  readonly #plainRetries = { tried: 0, refused: 0, setsAside: 0 };
  #seeds = 0;
  #brokenSeeds = 0;

  get hasViolations(): boolean {
    return this.#brokenSeeds > 0;
  }

  add(seed: number, history: History, verdict: Verdict): void {
    this.#seeds += 1;
    if (verdict.size > 0) this.#brokenSeeds += 1;
    for (const rule of verdict.keys()) this.#broken.set(rule, [...(this.#broken.get(rule) ?? []), seed]);
    for (const { verb, options, refusal } of history.all("verb")) {
      const name = [
        verb,
        verb === "retry" && options.from && "--from",
        options.force && "--force",
        options.accept && "--accept",
      ]
        .filter(Boolean)
        .join(" ");
      const counts = this.#tries.get(name) ?? { tried: 0, refused: 0 };
      this.#tries.set(name, { tried: counts.tried + 1, refused: counts.refused + (refusal ? 1 : 0) });
      if (name !== "retry" || options.now) continue;
      this.#plainRetries.tried += 1;
      if (refusal) this.#plainRetries.refused += 1;
      if (refusal && offersSetAside(refusal.message)) this.#plainRetries.setsAside += 1;
    }
  }

  text(): string {
    const ruleRows = ruleNames.map((rule) => {
      const seeds = this.#broken.get(rule) ?? [];
      return row(rule, seeds.length, seeds.slice(0, shownSeedsMax).join(" "));
    });
    const names = verbs.flatMap((verb) => [...this.#tries.keys()].filter((name) => name.split(" ")[0] === verb).sort());
    const verbRows = names.map((name) => {
      const { tried = 0, refused = 0 } = this.#tries.get(name) ?? {};
      return row(name, tried, share(refused, tried));
    });
    const { tried, refused, setsAside } = this.#plainRetries;
    const plain = `of ${tried} plain retries, ${share(refused, tried)} are refused, ${share(setsAside, tried)} for work that followed the failure`;
    const total = `${this.#brokenSeeds} of ${this.#seeds} seeds break a rule`;
    return [
      row("rule", "seeds", "first"),
      ...ruleRows,
      "",
      row("verb", "tried", "refused"),
      ...verbRows,
      "",
      plain,
      total,
    ].join("\n");
  }
}

function share(count: number, all: number): string {
  return `${count} (${Math.round((100 * count) / Math.max(1, all))} %)`;
}

function row(name: string, count: number | string, rest: string): string {
  return `${name.padEnd(22)}${String(count).padStart(6)}  ${rest}`.trimEnd();
}
