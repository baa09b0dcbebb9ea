import { Histogram as Reference, Registry } from "prom-client";
import { expect, test } from "vitest";
import { Histogram } from "../../cluster/histogram.js";

const values = [0, 0.0005, 0.00051, 1, 2, 2.5, 2.6, 1e6];
const routes = [
  { route: "/state/:id", method: "PUT" },
  { route: '/a"b', method: "GET" },
];

test.each([
  { what: "no values", labelNames: [], series: [] },
  { what: "values", labelNames: [], series: [{}] },
  { what: "labels and no values", labelNames: ["route", "method"], series: [] },
  { what: "labels and values", labelNames: ["route", "method"], series: routes },
])("with $what, a scrape has the same text as with prom-client's histogram", async ({ labelNames, series }) => {
  const ours = new Registry();
  const theirs = new Registry();
  const options = { name: "some_seconds", help: "Some time", buckets: [0.0005, 1, 2.5], labelNames };
  const histogram = new Histogram({ ...options, registers: [ours] });
  const reference = new Reference<string>({ ...options, registers: [theirs] });
  for (const labels of series)
    for (const value of values) {
      histogram.observe(value, labels);
      reference.observe(labels, value);
    }
  expect(await ours.metrics()).toBe(await theirs.metrics());
});
