/**
 * Runs the behaviour suites of the protocol on three real nodes. Each request goes to the next node, so followers must
 * respond like the leader, and each node must know what the others have acknowledged.
 */
import { afterAll, beforeAll } from "vitest";
import { aimAt } from "../api/behaviour/client.ts";
import { ProcessCluster } from "./harness.ts";
import "../api/behaviour/suites.ts";

/** Low limits, so that the suites reach the last attempt and the request timeout within seconds. */
const attemptsMax = 3;
const flags = ["--attempts-max", String(attemptsMax), "--request-timeout-ms", "2000"];

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.open(3, flags);
  const urls = cluster.ids.map((id) => cluster.member(id).api);
  let requests = 0;
  aimAt(() => ({ url: urls[requests++ % urls.length] ?? "", attemptsMax }));
});
afterAll(() => cluster.close());
