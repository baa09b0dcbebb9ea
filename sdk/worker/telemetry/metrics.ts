/**
 * Metrics of workers, in the form in which prom-client's `Registry` reads its own. So the SDK needs no library for
 * them.
 */

type Labels = Readonly<Record<string, string>>;

/** One number of a metric. The parts of a histogram have names of their own. */
export interface MetricValue {
  readonly value: number;
  readonly labels: Readonly<Record<string, string>>;
  readonly metricName?: string;
}

/** What a metric is, and its numbers at this moment. */
export interface MetricValues {
  readonly name: string;
  readonly help: string;
  readonly type: "counter" | "gauge" | "histogram";
  /** How the values of several programs are combined. */
  readonly aggregator: "sum";
  readonly values: readonly MetricValue[];
}

/** A metric of workers. */
export interface WorkerMetric {
  readonly name: string;
  readonly type: MetricValues["type"];
  get(): Promise<MetricValues>;
  reset(): void;
}

/**
 * Where metrics are read: a `Registry` of prom-client, or anything else that keeps the {@link WorkerMetric}s that it
 * gets.
 */
export interface MetricsRegister {
  registerMetric(metric: never): void;
}

/** The upper bounds of a histogram's buckets, in seconds. */
const bounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 1800, Infinity];
/** The most combinations of labels. Names of steps may have IDs in them, and a metric must not grow with these. */
const seriesMax = 1000;

interface Series {
  readonly labels: Labels;
  sum: number;
  /** How many values were not above each bound. */
  readonly counts: number[];
}

/**
 * A counter or a histogram. When it has too many series, new ones keep only the label `result`, which has few values.
 */
class Sums implements WorkerMetric {
  readonly name: string;
  readonly type: "counter" | "histogram";
  readonly #help: string;
  readonly #series = new Map<string, Series>();

  constructor(name: string, type: "counter" | "histogram", help: string) {
    this.name = name;
    this.type = type;
    this.#help = help;
  }

  add(labels: Labels, value = 1): void {
    const series = this.#find(labels) ?? this.#find(withoutNames(labels), Infinity);
    if (series === undefined) return;
    series.sum += value;
    for (const [n, bound] of bounds.entries()) if (value <= bound) series.counts[n] = (series.counts[n] ?? 0) + 1;
  }

  get(): Promise<MetricValues> {
    const { name, type } = this;
    const values = [...this.#series.values()].flatMap((one) =>
      type === "counter" ? { labels: one.labels, value: one.sum } : classesOf(name, one),
    );
    return Promise.resolve({ name, help: this.#help, type, aggregator: "sum", values });
  }

  reset(): void {
    this.#series.clear();
  }

  #find(labels: Labels, max = seriesMax): Series | undefined {
    const key = Object.values(labels).join("\n");
    const known = this.#series.get(key);
    if (known || this.#series.size >= max) return known;
    const series = { labels, sum: 0, counts: [] };
    this.#series.set(key, series);
    return series;
  }
}

function withoutNames(labels: Labels): Labels {
  return Object.fromEntries(Object.entries(labels).map(([name, value]) => [name, name === "result" ? value : "other"]));
}

function classesOf(name: string, { labels, sum, counts }: Series): readonly MetricValue[] {
  return [
    ...bounds.map((bound, n) => ({
      metricName: `${name}_bucket`,
      labels: { ...labels, le: bound === Infinity ? "+Inf" : String(bound) },
      value: counts[n] ?? 0,
    })),
    { metricName: `${name}_sum`, labels, value: sum },
    { metricName: `${name}_count`, labels, value: counts.at(-1) ?? 0 },
  ];
}

function gauge(name: string, help: string, read: () => number): WorkerMetric {
  const get = () => {
    const values = [{ labels: {}, value: read() }];
    return Promise.resolve({ name, help, type: "gauge", aggregator: "sum", values } as const);
  };
  return { name, type: "gauge", get, reset: () => undefined };
}

/** A worker whose slots are shown. */
export interface Measured {
  readonly slots: number;
  readonly running: number;
}

/** The metrics of all workers that have the same register. */
export class WorkerMetrics {
  readonly workers = new Set<Measured>();
  readonly polls = new Sums("slct_worker_polls_total", "counter", "Polls, by result: work, none, failed");
  readonly steps = new Sums(
    "slct_worker_step_seconds",
    "histogram",
    "Attempts of steps and activities, by result: done, retried (failed, and is tried again), failed",
  );
  readonly runs = new Sums(
    "slct_worker_runs_total",
    "counter",
    "Runs that have left this worker, by result: done, failed, cancelled, paused, returned, lost, terminated",
  );
  readonly #slots = this.#sum(
    "slct_worker_slots",
    "Runs that the worker can execute at the same time",
    ({ slots }) => slots,
  );
  readonly #running = this.#sum("slct_worker_running", "Runs that the worker executes now", ({ running }) => running);

  /** Workers with the same register share their metrics, because a register takes each name only once. */
  static in(register: MetricsRegister): WorkerMetrics {
    const metrics = known.get(register) ?? new WorkerMetrics();
    known.set(register, metrics);
    for (const one of [metrics.#slots, metrics.#running, metrics.polls, metrics.steps, metrics.runs])
      register.registerMetric(one as never);
    return metrics;
  }

  #sum(name: string, help: string, read: (worker: Measured) => number): WorkerMetric {
    return gauge(name, help, () => [...this.workers].reduce((sum, worker) => sum + read(worker), 0));
  }
}

const known = new WeakMap<MetricsRegister, WorkerMetrics>();
