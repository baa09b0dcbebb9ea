/**
 * Metrics of the API. Labels have few values (route, method, error code) and never contain IDs.
 */
import { Counter, Histogram } from "prom-client";
import type { Registry } from "prom-client";

export interface ApiMetrics {
  /** Counts and times one finished request. `code` is `ok` or an error code. */
  readonly observe: (labels: { route: string; method: string; code: string }, seconds: number) => void;
  /** Counts the requests in a batch, which are not timed. */
  readonly responses: Counter;
  readonly softLimit: Counter;
  readonly storeFailures: Counter;
}

/** Seconds. A long poll counts with its wait, hence the upper buckets. */
const buckets = [0.0005, 0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128, 0.25, 0.5, 1, 2, 4, 8, 16, 32, 64];

export function createApiMetrics(registry: Registry): ApiMetrics {
  const registers = [registry];
  const seconds = new Histogram({
    name: "slct_http_request_seconds",
    help: "Time from the headers of a request to its response, including waits",
    labelNames: ["route", "method"] as const,
    buckets,
    registers,
  });
  const responses = new Counter({
    name: "slct_http_answers_total",
    help: "Responses by error code, or ok if they have no error",
    labelNames: ["route", "method", "code"] as const,
    registers,
  });
  const softLimit = new Counter({
    name: "slct_http_soft_limit_total",
    help: "Accepted request bodies above --body-bytes-soft",
    registers,
  });
  const storeFailures = new Counter({
    name: "slct_value_store_failures_total",
    help: "Uploads and downloads of large values that failed because of their store, or because there is none",
    labelNames: ["direction"] as const,
    registers,
  });
  return {
    observe: ({ route, method, code }, elapsed) => {
      seconds.observe({ route, method }, elapsed);
      responses.inc({ route, method, code });
    },
    responses,
    softLimit,
    storeFailures,
  };
}
