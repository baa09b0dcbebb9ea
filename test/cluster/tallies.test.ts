import { Counter, Histogram, Registry } from "prom-client";
import { expect, test } from "vitest";
import { counts, series } from "../../cluster/tallies.ts";

test("tallies are scraped as the same text as the metrics of prom-client, also repeatedly", async () => {
  const [ours, theirs] = [new Registry(), new Registry()];
  const timed = { name: "seconds", help: "Times", labelNames: ["route"], buckets: [0.5, 2] };
  const counted = { name: "total", help: "Counts", labelNames: ["route"] };
  const labels = { route: 'a"b' };
  const ourSeries = series({ ...timed, registers: [ours] })(labels);
  const ourCount = counts({ ...counted, registers: [ours] })(labels);
  const histogram = new Histogram({ ...timed, registers: [theirs] });
  const counter = new Counter({ ...counted, registers: [theirs] });
  for (const value of [0.25, 0.5, 1, 2, 7]) {
    ourSeries.observe(value);
    ourCount.inc(value);
    histogram.observe(labels, value);
    counter.inc(labels, value);
    expect(await ours.metrics()).toBe(await theirs.metrics());
  }
});
