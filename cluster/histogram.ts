/**
 * A histogram for a registry of prom-client. The one of prom-client turns the bound of a bucket into text for each value, and
 * each request of a node observes six values.
 */
import type { Metric, Registry } from "prom-client";

export interface HistogramOptions {
  readonly name: string;
  readonly help: string;
  /** The upper bounds, in ascending order. */
  readonly buckets: readonly number[];
  readonly labelNames?: readonly string[];
  readonly registers: readonly Registry[];
}

type Labels = Readonly<Record<string, string>>;

interface Series {
  readonly labels: Labels;
  /** One for each bucket, and one for the values above them. They are not cumulative. */
  readonly counts: number[];
  sum: number;
}

interface Sample {
  readonly metricName: string;
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
}

const noLabels: Labels = {};

export class Histogram {
  readonly type = "histogram";
  readonly name: string;
  readonly help: string;
  readonly labelNames: readonly string[];
  readonly #buckets: readonly number[];
  readonly #series = new Map<string, Series>();

  constructor({ name, help, buckets, labelNames = [], registers }: HistogramOptions) {
    this.name = name;
    this.help = help;
    this.labelNames = labelNames;
    this.#buckets = buckets;
    // Without labels it shows zeros before its first value.
    if (labelNames.length === 0) this.#seriesOf(noLabels);
    for (const registry of registers) registry.registerMetric(this as unknown as Metric);
  }

  observe(value: number, labels: Labels = noLabels): void {
    const series = this.#seriesOf(labels);
    let at = 0;
    while (value > (this.#buckets[at] ?? Infinity)) at++;
    series.counts[at] = (series.counts[at] ?? 0) + 1;
    series.sum += value;
  }

  /** The registry calls it for each scrape. */
  get(): Pick<Histogram, "name" | "help" | "type"> & { readonly values: readonly Sample[] } {
    const { name, help, type } = this;
    const values: Sample[] = [];
    for (const { labels, counts, sum } of this.#series.values()) {
      let total = 0;
      for (const [at, count] of counts.entries()) {
        total += count;
        values.push({
          metricName: `${name}_bucket`,
          labels: { le: this.#buckets[at] ?? "+Inf", ...labels },
          value: total,
        });
      }
      values.push({ metricName: `${name}_sum`, labels, value: sum });
      values.push({ metricName: `${name}_count`, labels, value: total });
    }
    return { name, help, type, values };
  }

  #seriesOf(labels: Labels): Series {
    let key = "";
    for (const name of this.labelNames) key += `${labels[name]}\n`;
    let series = this.#series.get(key);
    if (series === undefined) {
      series = { labels, counts: new Array<number>(this.#buckets.length + 1).fill(0), sum: 0 };
      this.#series.set(key, series);
    }
    return series;
  }
}
